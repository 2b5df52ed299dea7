package identity

import (
	"regexp"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
	"acquired/proto/fault"
)

// A Unix name is a principal's login name on Slurm clusters, such as "alice" for /user/alice. A principal
// has at most one, and no two principals have the same. The name's origin records who set it: an
// administrator, an external user directory such as LDAP, or the Slurm connector.

// The origins of a Unix name, from highest to lowest precedence.
const (
	UnixNameByAdministrator = "administrator"
	UnixNameByDirectory     = "directory"
	UnixNameByConnector     = "connector"
)

// maxUnixName is the maximum length of a Unix name, in bytes.
const maxUnixName = 64

// unixNamePattern matches valid names. It rejects plain numbers, which programs would read as user ids, and
// a leading "-", which they would read as an option.
var unixNamePattern = regexp.MustCompile(`^[0-9]*[A-Za-z_][A-Za-z0-9_.@-]*$`)

// unixName is the name that a principal has on Slurm clusters.
type unixName struct {
	principal    tree.Ref
	name, origin string
}

func (u *unixName) fields(f kv.Fields) kv.Fields {
	return f.With(u.principal.Fields).Text(&u.name, &u.origin)
}

var (
	unixNames = kv.NewTable(&Schema, "identity/unix_name", (*unixName).fields,
		func(u unixName) kv.Uint64Key { return kv.Uint64Key(u.principal.NodeID) }, 0).Filtered()

	// unixNameHolders indexes the names in lower case, because Slurm's accounting is case-insensitive.
	unixNameHolders = kv.NewUnique(&Schema, unixNames, "identity/unix_name_holder",
		func(u unixName) kv.StringKey { return kv.StringKey(strings.ToLower(u.name)) }).Filtered()
)

func unixNameOf(r kv.Reader, p path.Path) unixName {
	n := tree.Find(r, p)
	if !IsPrincipal(n) {
		return unixName{}
	}
	u, _ := unixNames.Get(r, kv.Uint64Key(n.NodeID))
	return u
}

// UnixName returns the Unix name of a principal, or "" if it has none.
func UnixName(r kv.Reader, p path.Path) string { return unixNameOf(r, p).name }

// UnixNameOrigin returns who set the Unix name of a principal, or "" if it has none.
func UnixNameOrigin(r kv.Reader, p path.Path) string { return unixNameOf(r, p).origin }

// ByUnixName returns the principal with the given Unix name, ignoring case, or "" if there is none.
func ByUnixName(r kv.Reader, name string) path.Path {
	if CheckUnixName(name) != nil { // ToLower would turn some non-ASCII letters into ASCII ones
		return ""
	}
	u, ok := unixNameHolders.Find(r, kv.StringKey(strings.ToLower(name)))
	if !ok {
		return ""
	}
	return u.principal.Current(r)
}

// CheckUnixName returns fault.Invalid if name is not a valid Unix name.
func CheckUnixName(name string) error {
	if len(name) > maxUnixName || !unixNamePattern.MatchString(name) {
		return fault.Invalid.New("%s is not a valid Unix name: use up to %d bytes of A-Z, a-z, 0-9 and _.@-, starting with a letter or _ after any digits",
			fault.Quote(name), maxUnixName)
	}
	return nil
}

// SetUnixName sets a principal's Unix name. It requires format 4.
//
// An administrator can replace any name, the directory any name that an administrator did not set, and the
// connector can only set a missing name. In all other cases, the call does nothing. An empty name removes
// the current one: an administrator can remove any name, and the directory only a name that it set.
//
// On error, nothing has changed. If the name is taken, the error is a Conflict that reveals its holder, so
// filter the error through acl.Names before returning it to a user.
func SetUnixName(tx *command.Tx, p path.Path, name, origin string) error {
	if _, err := findPrincipal(tx, string(p)); err != nil {
		return err
	}
	current := unixNameOf(tx, p)
	if !current.canBeReplacedBy(origin) || current.name == name && current.origin == origin {
		return nil
	}
	if name == "" {
		if origin == UnixNameByAdministrator || origin == current.origin {
			forgetUnixName(tx, p)
		}
		return nil
	}
	if err := CheckUnixName(name); err != nil {
		return err
	}
	if holder := ByUnixName(tx, name); holder != "" && holder != p {
		return fault.Conflict.New("the Unix name %s belongs to %s", name, holder).With("path", string(holder)).With("unix_name", name)
	}
	if !strings.EqualFold(current.name, name) {
		releaseUnixName(tx, p, current.name)
		tenure.Take(tx, name)
	}
	unixNames.Put(tx.Tx, unixName{tree.RefTo(tx, p), name, origin})
	return nil
}

// canBeReplacedBy reports whether the given origin is allowed to overwrite u.
func (u unixName) canBeReplacedBy(origin string) bool {
	switch origin {
	case UnixNameByAdministrator:
		return true
	case UnixNameByDirectory:
		return u.origin != UnixNameByAdministrator
	}
	return u.name == ""
}

// forgetUnixName removes a principal's Unix name, if it has one.
func forgetUnixName(tx *command.Tx, p path.Path) {
	if tx.Format < 4 {
		return
	}
	if u := unixNameOf(tx, p); u.name != "" {
		releaseUnixName(tx, p, u.name)
		unixNames.Delete(tx.Tx, kv.Uint64Key(u.principal.NodeID))
	}
}
