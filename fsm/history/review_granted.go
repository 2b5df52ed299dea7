package history

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// This file adds grants and denials to an access review. A grant gives an operation on a path directly to a
// principal, a role or everyone, and a denial refuses it. A place is the node, or the set of children, that a group
// of rows is about. An operationSet has one bit for each operation.

// listedForRules returns the operations for which a place's own grants or denials need rows.
func (r *review) listedForRules(t *grants.Table, at place) (listed operationSet) {
	if at.children {
		return 0
	}
	for first := range t.At(r.past.Ever(), at.path) {
		walk(r.question, func(v *kv.PastView, _ int64) struct{} {
			if rule := t.Find(v, at.path, first.Subject); rule != nil {
				for _, entry := range rule.Entries {
					listed |= 1 << entry.Operation
				}
			}
			return struct{}{}
		})
	}
	if listed&viewOnly != 0 { // every operation requires View
		listed = ^inProject
	}
	return listed &^ viewOnly
}

// exactAccess returns the access of principal p at a place over the period. It runs the full permission check,
// because comparing roles is not enough where grants or denials applied.
func (r *review) exactAccess(at place, listed operationSet, p path.Path) []segment[access] {
	return walk(r.question, func(v *kv.PastView, now int64) (a access) {
		principal, n := findPrincipal(v, p), r.findAudited(v, at.path)
		if principal == nil {
			return a
		}
		held := holding{person: person{principal.NodeID, identity.Disabled(v, p)}, roles: heldRoles(v, p, now)}
		a = accessOf(r.rulesAt(v, now, at, 0), held)
		if n == nil || at.children && n.Kind == tree.Leaf {
			return a
		}
		for _, o := range command.Operations() {
			if listed&(1<<o) != 0 {
				a.addHolder(acl.HolderAt(v, now, principal, o, at.path, at.children), 1<<o)
			}
		}
		return a
	})
}

// addHolder adds each reason for an operation. holder is nil if it was not allowed.
func (a *access) addHolder(holder *pb.PermissionHolder, operation operationSet) {
	if holder.GetByClause() && len(holder.Roles) == 0 {
		a.add(reason{}, operation)
	}
	for _, role := range holder.GetRoles() {
		a.add(reason{role: path.Path(role)}, operation)
	}
	for _, grant := range holder.GetGrants() {
		why := reason{grantAt: grant.Path, grantTo: grant.To, grantEnd: grant.EndUnixNanos}
		if tree.Roles.Covers(path.Path(grant.To)) {
			why.role = path.Path(grant.To)
		}
		a.add(why, operation)
	}
}

// describeGrant adds the grant that a row's access came from at a moment.
func (r *review) describeGrant(row *pb.AccessReviewRow, why reason, at kv.Moment) {
	then := r.past.At(at)
	origin := r.permissionOrigin(then, &pb.PermissionEntry{Path: why.grantAt, To: why.grantTo, Operation: row.Operations[0], EndUnixNanos: why.grantEnd})
	row.Permission = &pb.PermissionEntry{Path: why.grantAt, To: r.subjectName(then, why.grantTo), EndUnixNanos: why.grantEnd}
	if why.role == "" {
		row.Grant = &pb.RoleGrant{Granted: origin}
		r.limitToAccount(row.Grant, path.Path(row.Principal), at)
	}
	limitEnd(row.Grant, why.grantEnd)
	if !origin.BeforeHistory && origin.UnixNanos >= row.SinceUnixNanos { // access began with the later of the role and the grant
		row.SinceUnixNanos, row.Grant.Granted = origin.UnixNanos, origin
	}
}
