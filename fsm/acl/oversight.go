package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/proto/fault"
)

// This file keeps the administrator of a subtree from locking out the people who oversee that subtree, whether with
// clauses (access rules), denials or two-person rules. It also decides who may read the records of removed nodes. A
// project's overseers are the two roles below, and the managers of the projects above it.

// The roles that oversee all projects. cloudAdmins administers them, and securityOfficer reads them.
const (
	cloudAdmins     = tree.Roles + "/cloudadmin"
	securityOfficer = tree.Roles + "/itsec"
)

var overseenOperations = []command.Operation{command.View, command.Read, command.Write, command.Admin}

// overseers returns the roles that must keep an operation on every project directly below parent.
func overseers(o command.Operation, parent path.Path) []path.Path {
	roles := []path.Path{cloudAdmins}
	if o == command.View || o == command.Read {
		roles = append(roles, securityOfficer)
	}
	for p := parent; tree.IsProject(p); p = p.Parent() {
		roles = append(roles, tree.ProjectRoles+p[len(tree.Projects):]+"/"+tree.ManagerRole)
	}
	return roles
}

// keepOversight refuses a change to a project's clauses that takes an operation away from an overseer, unless the
// caller is an operator. before holds the project's clauses before the change.
func (c *changer) keepOversight(p path.Path, before []tree.Clause) error {
	if c.tx.Format < 3 || c.tx.Caller.Operator || !tree.IsProject(p) {
		return nil
	}
	after, now := tree.Clauses(c.tx, p), c.tx.Time
	for _, o := range overseenOperations {
		permanent := func(clause tree.Clause) bool {
			return clause.Operation == o && clause.InForce(now) && clause.End == 0
		}
		lostLastPermanent := slices.ContainsFunc(before, permanent) && !slices.ContainsFunc(after, permanent)
		for _, role := range overseers(o, p.Parent()) {
			// A clause requires one role from each of its sets, so any set without the role excludes the overseer.
			lacksRole := func(set []path.Path) bool { return !slices.Contains(set, role) }
			excludes := func(clause tree.Clause) bool {
				return clause.Operation == o && !clause.Ended(now) && slices.ContainsFunc(clause.Sets, lacksRole)
			}
			if slices.ContainsFunc(before, excludes) {
				continue // the overseer has no access to lose
			}
			if lostLastPermanent || slices.ContainsFunc(after, excludes) {
				return fault.Denied.New("this change would take %s on %s away from %s, which oversees the project: only an operator may do that", o, p, role).
					With("operation", o.String()).With("path", string(p))
			}
		}
	}
	return nil
}

// checkNotOverseers refuses to deny a project's overseer one of the overseen operations, unless the caller is an
// operator.
func (c *changer) checkNotOverseers(change *permissionChange) error {
	p := change.at.Path
	if c.tx.Caller.Operator || !tree.IsProject(p) {
		return nil
	}
	for _, to := range change.subjects {
		who := c.subjectFor(to)
		for _, o := range change.operations {
			if slices.Contains(overseenOperations, o) && slices.ContainsFunc(overseers(o, p.Parent()), who.holds) {
				return fault.Denied.New("%s oversees %s: only an operator may deny it %s there", to.Path, p, o).
					With("operation", o.String()).With("path", string(p))
			}
		}
	}
	return nil
}

// checkNotSuperiors refuses to deny View or Admin to a principal that administers a directory higher up than any
// that the caller administers. That principal could otherwise no longer revoke the caller's permissions. For
// example, the admin of /data/lab cannot deny Admin on /data/lab to the admin of /data.
func (c *changer) checkNotSuperiors(change *permissionChange) error {
	if !slices.Contains(change.operations, command.View) && !slices.Contains(change.operations, command.Admin) {
		return nil
	}
	caller := c.caller()
	for above := range change.at.Path.Ancestors() {
		if caller.wouldAllow(command.Admin, above) {
			return nil
		}
		for _, to := range change.subjects {
			if who := c.subjectFor(to); who.wouldAllow(command.Admin, above) {
				return fault.Denied.New("%s administers %s: denying it View or Admin on a path below requires Admin on that directory", to.Path, above).
					With("operation", command.Admin.String()).With("path", string(above))
			}
		}
	}
	return nil
}

// checkNotByGrantAlone refuses to add, change or remove a clause for View or Admin if the caller has Admin only
// through a grant. Such a change could lock out the path's other administrators.
func (c *changer) checkNotByGrantAlone(p path.Path, o command.Operation) error {
	canLockOut := o == command.View || o == command.Admin
	if !canLockOut || !c.isAdminByGrantAlone(p) {
		return nil
	}
	return fault.Denied.New("you administer %s only through a grant, so you cannot change its clauses for %s, which could lock out its other administrators: use a grant, restrict Read or Write, or ask them", p, o).With("path", string(p))
}

// mayRequireTwoPeople refuses to add a two-person rule if the caller has Admin only through a grant, because the
// rule would make that grant harder to revoke.
func (c *changer) mayRequireTwoPeople(p path.Path) error {
	if !c.isAdminByGrantAlone(p) {
		return nil
	}
	return fault.Denied.New("you administer %s only through a grant, so you cannot add a two-person rule, which would also bind its other administrators: ask one of them", p).
		With("path", string(p))
}

// isAdminByGrantAlone reports whether a caller who has Admin on a path lacks it under the clauses.
func (c *changer) isAdminByGrantAlone(p path.Path) bool {
	if grants.Grants.Empty(c.tx) {
		return false
	}
	who := c.caller()
	return !who.operator && who.supposing == nil && !who.closure.May(command.Admin, rightsAt(c.tx, p, c.tx.Time))
}

// History decides who may read records about nodes that may have been removed since. Access to a new node at the
// same path gives no access to the removed node's records. Use a History for one response only.
type History struct {
	who   subject
	roles []path.Path
}

// HistoryFor returns the History of the caller of a query.
func HistoryFor(v *command.ReadView) *History {
	return &History{callerOf(v), identity.CallerRoles(v, &v.Caller, v.Time)}
}

// Reads reports whether the caller may Read the node of ref. A removed project stays readable for
// the roles that oversaw it, and any other removed node only for operators and auditors.
func (h *History) Reads(ref tree.Ref) bool {
	if n := ref.Find(h.who.r); n != nil {
		allowed, _ := h.who.checkNode(command.Read, n)
		return allowed
	}
	if h.who.operator || h.audits(ref.Path) {
		return true
	}
	if !tree.IsProject(ref.Path) {
		return false
	}
	// Use the nearest ancestor that already existed when the removed project was created.
	ancestor := tree.NearestAsOf(h.who.r, ref.Path.Parent(), tree.IndexOfBirth(ref.NodeID))
	return h.oversees(ancestor)
}

// ReadsAsOf reports whether the caller may read a record that was written about a path at a log index. If the node
// that had the path at that index is gone, the nearest ancestor that already existed then decides. The records of a
// removed project are only readable for auditors and the project's overseers.
func (h *History) ReadsAsOf(p path.Path, index uint64) bool {
	n := tree.NearestAsOf(h.who.r, p, index)
	if tree.IsProject(p) && n.Path != p {
		return h.who.isAuditor() || h.oversees(n)
	}
	allowed, _ := h.who.checkNode(command.Read, n)
	return allowed
}

// MayAsOf is like ReadsAsOf, but accepts any of the given operations, and follows the node through renames.
func (h *History) MayAsOf(ref tree.Ref, index uint64, operations ...command.Operation) bool {
	n := ref.Find(h.who.r)
	if n == nil {
		n = tree.NearestAsOf(h.who.r, ref.Path, index)
		if ref.NodeID != 0 && n.Path == ref.Path { // another node took the path at the same index
			n = tree.NearestAsOf(h.who.r, ref.Path.Parent(), index)
		}
		if tree.IsProject(ref.Path) && n.Path != ref.Path {
			return h.who.isAuditor() || h.oversees(n)
		}
	}
	return slices.ContainsFunc(operations, func(o command.Operation) bool {
		allowed, _ := h.who.checkNode(o, n)
		return allowed
	})
}

func (h *History) audits(p path.Path) bool { return auditorMay(command.Read, p) && h.who.isAuditor() }

// oversees reports whether the caller holds a role that oversees the projects below parent.
func (h *History) oversees(parent *tree.Node) bool {
	if !h.who.limits.Covers(h.who.r, parent.Path) {
		return false
	}
	callerHolds := func(role path.Path) bool { return slices.Contains(h.roles, role) }
	return slices.ContainsFunc(overseers(command.Read, parent.Path), callerHolds)
}
