package source

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxNamesakes is how many users of providers can have the same name: rosa, rosa-2 and so on.
const maxNamesakes = 100

// identifyFormat3 is identify as it was when a name was enough to link an account.
func (r *reconciler) identifyFormat3() (stored link, linked bool) {
	stored, linked = links.Get(r.tx, r.source.key(r.user.Id))
	if r.link = stored; linked {
		r.Principal = stored.principal.Current(r.tx)
	} else {
		r.Refusal = r.attach()
	}
	return stored, linked
}

// attach links a new account to the principal of its name, or to a new one.
func (r *reconciler) attach() error {
	if r.user.Gone {
		return nil
	}
	s := r.source
	p, err := r.pathOf(r.user.Name)
	if err != nil {
		return err
	}
	n := cmp.Or(tree.Find(r.tx, p), tree.Find(r.tx, p.Parent()+"/"+path.Path(strings.ToLower(p.Base()))))
	switch {
	case r.mayAdopt(n):
		if err := acl.Allow(r.tx, &r.tx.Caller, r.tx.Time, []command.Need{{Operation: command.Admin, Path: n.Path}}); err != nil {
			return err
		}
		if released, ok := s.linkOf(r.tx, n); ok {
			links.Delete(r.tx.Tx, released.linkKey)
			r.link = released
		}
		p, r.Updated = n.Path, r.did("link", nil)
	case r.user.Locked:
		return nil
	case r.user.UntrustedName && !s.create:
		return fault.Denied.New("the name %s could come from any provider of the federation: ask %s", r.user.Name, r.contact("an admin to use scoped user names"))
	case n != nil && !s.create:
		return fault.Denied.New("%s belongs to another account: ask %s", n.Path, r.contact("an admin to rename or unlink it"))
	case s.Kind != LDAP && !s.create:
		return fault.Denied.New("you are logged in at your provider as %s, but have no account here: ask %s", r.user.Name, r.contact("an admin to create "+string(p)))
	default:
		for i := 2; n != nil && i <= maxNamesakes; i++ {
			if p, err = r.pathOf(r.user.Name + "-" + strconv.Itoa(i)); err != nil {
				return err
			}
			n = tree.Find(r.tx, p)
		}
		if err := change(r.tx, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: string(p)}}}); err != nil {
			return err
		}
		r.Created = r.did("create", nil)
	}
	r.Principal, r.link.linkKey, r.link.principal = p, s.key(r.user.Id), tree.RefTo(r.tx, p)
	return nil
}

// mayAdopt reports whether a new account is the person that an existing principal stands for.
func (r *reconciler) mayAdopt(n *tree.Node) bool {
	if !identity.IsPrincipal(n) {
		return false
	}
	if own, ok := r.source.linkOf(r.tx, n); ok {
		return own.released() && !r.user.UntrustedName
	}
	// A provider that creates users has its own names: the same name at another provider is somebody else.
	ofProvider := func(l link) bool { return l.kind != LDAP && !l.released() }
	ofDirectory := func(l link) bool { return l.kind == LDAP }
	others := linksOf(r.tx, n)
	namesake := r.source.create && slices.ContainsFunc(others, ofProvider) && !slices.ContainsFunc(others, ofDirectory)
	return !namesake && !r.user.UntrustedName
}
