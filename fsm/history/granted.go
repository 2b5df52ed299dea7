package history

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// A grant gives an operation on a path directly to a subject (a principal, a role or everyone), and a denial
// refuses it. If either applied during a period, roles alone do not determine who had access, so each candidate
// principal gets the full permission check. This file finds those candidates, and who wrote a grant or denial.

// everyone is the subject of a grant to all principals.
const everyone = "everyone"

// hadPermissions reports whether grants or denials applied to a path at some time of the period.
func (q *question) hadPermissions(p path.Path) bool { return grants.ApplyTo(q.past.Ever(), p) }

// addGrantees adds the principals to whom the grants may have applied in the period to the candidates.
func (q *question) addGrantees(c *candidates, given []grants.Rule) {
	for _, grant := range given {
		if grant.Subject == grants.Everyone {
			c.everyone = true
		}
		if c.everyone {
			return
		}
		for _, p := range q.pathsOf(grant.Subject) {
			if grant.Subject.IsGroup() {
				c.addHolders(p)
			} else {
				c.paths = append(c.paths, p)
			}
		}
	}
}

// pathsOf returns the paths that the subject of a grant had in the period.
func (q *question) pathsOf(subject grants.Node) (paths []path.Path) {
	for _, s := range walk(q, func(v *kv.PastView, _ int64) *tree.Node { return tree.Ref(subject).Find(v) }) {
		if s.value != nil && !slices.Contains(paths, s.value.Path) {
			paths = append(paths, s.value.Path)
		}
	}
	return paths
}

// addHolders adds everyone who may have held a role.
func (c *candidates) addHolders(role path.Path) {
	for holder := range identity.AppliedTo(c.ever, role) {
		if !tree.Users.Covers(holder) && !tree.Workloads.Covers(holder) {
			continue
		}
		for n := range tree.Subtree(c.ever, holder, "") {
			c.paths = append(c.paths, n.Path)
		}
	}
}

// permissionOrigin says who last wrote a grant or denial, going back through renames and moves.
func (q *question) permissionOrigin(v *kv.PastView, shown *pb.PermissionEntry) *pb.ChangeOrigin {
	t, subject, at := grants.Grants, grants.Everyone, path.Path(shown.Path)
	if shown.Denied {
		t = grants.Denials
	}
	if shown.To != everyone {
		subject = grants.Node(tree.RefTo(v, path.Path(shown.To)))
	}
	o, _ := command.ParseOperation(shown.Operation)
	hasEntry := func(rule *grants.Rule) bool {
		return rule != nil && slices.Contains(rule.Entries, grants.Entry{Operation: o, End: shown.EndUnixNanos})
	}
	// Walk back to the change before which the entry was missing. If that change only moved the node, continue at
	// the node's former path.
	for v != nil {
		current := v
		v = nil
		for moment, before := range t.Earlier(current, at, subject) {
			if hasEntry(before) {
				continue
			}
			if v, at = q.formerPath(current, at, moment); v == nil || !hasEntry(t.Find(v, at, subject)) {
				return q.originAt(moment)
			}
			break
		}
	}
	return q.originAt(kv.Moment{})
}

// subjectName returns the subject of a grant or denial, or what stands for it if it is hidden from the caller.
func (q *question) subjectName(then kv.Reader, to string) string {
	p := path.Path(to)
	switch {
	case to == everyone || q.knows(tree.RefTo(then, p)):
		return to
	case tree.Roles.Covers(p):
		return string(tree.Roles) + "/~hidden"
	}
	return string(tree.Users) + "/~hidden"
}
