// Package people finds users by the names that people know them by, and keeps the site's terms of use.
//
// Finding is done only in queries. Commands take paths, so no stored decision depends on how names match.
package people

import (
	"iter"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Commands lists the commands and queries of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// maxText is the longest name or search text, in bytes.
const maxText = 1024

func checkText(text string) error {
	if len(text) > maxText {
		return fault.Invalid.New("the name %s has %d bytes, and the limit is %d", fault.Quote(text), len(text), maxText)
	}
	return nil
}

// user is an entry of the directory.
type user struct {
	path        path.Path
	name, email string
}

// directory is the users as the caller of a query may see them.
type directory struct {
	v       *command.ReadView
	mayView func(path.Path) bool
}

func directoryFor(v *command.ReadView) *directory {
	return &directory{v: v, mayView: acl.MayOne(v, &v.Caller, v.Time, command.View)}
}

func (d *directory) sees(p path.Path) bool { return p == d.v.Caller.Principal || d.mayView(p) }

func (d *directory) user(p path.Path) user {
	name, email := notify.ContactOf(d.v, p, d.v.Time)
	return user{p, name, email}
}

// users yields the users among the nodes, including those that the caller may not View.
func (d *directory) users(nodes iter.Seq[*tree.Node]) iter.Seq[user] {
	return func(yield func(user) bool) {
		for n := range nodes {
			if identity.IsPrincipal(n) && !yield(d.user(n.Path)) {
				return
			}
		}
	}
}

// describe requires that the caller sees the user.
func (d *directory) describe(u user) *pb.Person {
	shown := &pb.Person{Path: string(u.path), Login: u.path.Base(), DisplayName: u.name, Disabled: identity.Disabled(d.v, u.path)}
	if u.email != "" && acl.SeesAddress(d.v, u.path) {
		shown.Email = u.email
	}
	return shown
}

// addsMembers reports whether the caller manages a project, or may create them.
func (d *directory) addsMembers() bool {
	isManager := func(role path.Path) bool { return tree.ProjectRoles.Covers(role) && role.Base() == tree.ManagerRole }
	return slices.ContainsFunc(identity.CallerRoles(d.v, &d.v.Caller, d.v.Time), isManager) ||
		acl.MayOne(d.v, &d.v.Caller, d.v.Time, command.Write)(tree.Projects)
}
