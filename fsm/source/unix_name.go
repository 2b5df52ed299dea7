package source

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
)

// setUnixName gives the principal the Unix name from its LDAP entry, unless an admin has chosen a name. If the new
// name is taken or invalid, the principal still loses its previous name from LDAP, because that name may have been
// reassigned to somebody else.
func (r *reconciler) setUnixName() {
	tx, p, want := r.tx, r.Principal, r.user.UnixName
	if want == "" {
		return
	}
	before, origin := identity.UnixName(tx, p), identity.UnixNameOrigin(tx, p)
	if origin == identity.UnixNameByAdministrator || origin == identity.UnixNameByDirectory && before == want {
		return
	}
	if err := acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Admin, Path: p}}); err != nil {
		r.UnixNameRefusal = err
		return
	}
	r.UnixNameRefusal = identity.SetUnixName(tx, p, want, identity.UnixNameByDirectory)
	switch {
	case r.UnixNameRefusal == nil:
		r.Updated = r.did("set Unix name "+want, nil)
	case origin == identity.UnixNameByDirectory:
		if r.did("remove Unix name "+before, identity.SetUnixName(tx, p, "", identity.UnixNameByDirectory)) {
			r.Updated = true
		}
	}
}
