package history

import (
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file finds the origin of a past role or access clause: when it was written, by whom, and with which command.
// A moment is a position in the history. A rename stores a node's records under a new path, so each search
// continues at the former path when it reaches a rename. NodeID is the unique id of a node.

// originAt describes the change that was made at a moment. The zero moment means before the history began.
func (q *question) originAt(m kv.Moment) *pb.ChangeOrigin {
	if m.Time < q.earliest {
		return &pb.ChangeOrigin{UnixNanos: q.earliest, BeforeHistory: true}
	}
	cause, _ := kv.CauseAt(q.present, m) // there is none where something started or expired by itself
	return &pb.ChangeOrigin{
		UnixNanos: m.Time, Index: cause.Index, Command: cause.Command, By: q.nameOf(cause.By),
		Request: cause.Request, AskedBy: q.nameOf(cause.AskedBy), Source: cause.Source,
		ByNow: q.nameNow(q.authorAt(cause.By, m)), AskedByNow: q.nameNow(q.authorAt(cause.AskedBy, m)),
		AuditDroppedUnixNanos: audit.DroppedAt(q.present, cause.Index),
	}
}

// authorAt returns the principal that had path p just before the change at moment m.
func (q *question) authorAt(p path.Path, m kv.Moment) tree.Ref {
	if !identity.IsPrincipalPath(p) {
		return tree.Ref{Path: p}
	}
	if q.authors == nil {
		q.authors = q.present.Past(kv.Moment{Time: q.earliest}, kv.EndOf(q.present.Time))
	}
	return tree.RefTo(q.authors.At(m.Previous()), p)
}

// formerPath returns the path that a node had just before a moment at which it was renamed, with a view
// of that time. It returns a nil view if the node was not renamed then.
func (q *question) formerPath(v *kv.PastView, p path.Path, m kv.Moment) (*kv.PastView, path.Path) {
	ref := tree.RefTo(v, p)
	paths := ref.Paths(v)
	if len(paths) == 1 {
		return nil, ""
	}
	before := q.present.Past(m.Previous(), m.Previous()).At(m.Previous())
	for _, former := range paths {
		if former != p && tree.RefTo(before, former).NodeID == ref.NodeID {
			return before, former
		}
	}
	return nil, ""
}

// grantOf describes how a principal got a role that it held at a moment. A role can be applied to the principal or
// to a directory above it. If there are several, the one nearest to the root is reported.
func (q *question) grantOf(principal, role path.Path, at kv.Moment) *pb.RoleGrant {
	v := q.past.At(at)
	for holder := range principal.Ancestors() {
		for _, applied := range identity.Applied(v, holder) {
			if holder == path.Root || applied.Role != role || !applied.InForce(at.Time) {
				continue
			}
			granted, changed := q.traceGrant(v, holder, applied)
			grant := &pb.RoleGrant{
				Role: q.nameOf(role), AppliedTo: q.nameOf(holder), StartUnixNanos: applied.Start, EndUnixNanos: applied.End,
				Granted: q.originAt(granted),
			}
			if changed != (kv.Moment{}) {
				grant.Changed = q.originAt(changed)
			}
			addTerms(grant, v, holder, role)
			return grant
		}
	}
	return nil
}

// traceGrant goes back through renames to when a role was applied, and to when its start or end last
// changed. A moment is zero if the history does not have it.
func (q *question) traceGrant(v *kv.PastView, holder path.Path, grant identity.AppliedRole) (granted, changed kv.Moment) {
	for v != nil {
		current := v
		v = nil
		for moment, before := range identity.EarlierRoles(current, holder) {
			i := slices.IndexFunc(before, func(a identity.AppliedRole) bool { return a.Role == grant.Role && !a.Ended(moment.Time) })
			if i < 0 {
				if v, holder = q.formerPath(current, holder, moment); v == nil || !hasRole(v, holder, grant.Role) {
					return moment, changed
				}
				break
			}
			if changed == (kv.Moment{}) && (before[i].Start != grant.Start || before[i].End != grant.End) {
				changed = moment
			}
		}
	}
	return kv.Moment{}, changed
}

func hasRole(r kv.Reader, holder, role path.Path) bool {
	return slices.ContainsFunc(identity.Applied(r, holder), func(a identity.AppliedRole) bool { return a.Role == role })
}

// clauseOrigin says who last wrote a clause, going back through renames.
func (q *question) clauseOrigin(v *kv.PastView, at path.Path, unique uint64) *pb.ChangeOrigin {
	clauses := tree.Clauses(v, at)
	clause := clauses[slices.IndexFunc(clauses, func(c tree.Clause) bool { return c.Unique == unique })]
	isSame := func(c tree.Clause) bool {
		return c.Header == clause.Header && c.Operation == clause.Operation && c.Local == clause.Local &&
			c.Default == clause.Default && slices.EqualFunc(c.Sets, clause.Sets, slices.Equal)
	}
	for v != nil {
		current := v
		v = nil
		for moment, before := range tree.EarlierClauses(current, at) {
			if slices.ContainsFunc(before, isSame) {
				continue
			}
			if v, at = q.formerPath(current, at, moment); v == nil || !slices.ContainsFunc(tree.Clauses(v, at), isSame) {
				return q.originAt(moment)
			}
			break
		}
	}
	return q.originAt(kv.Moment{})
}

// createdAt returns when the node that was at a path was created, or 0 if before the history.
func (q *question) createdAt(p path.Path, at kv.Moment) int64 {
	for v := q.past.At(at); ; {
		moment, ok := tree.ArrivedAt(v, p)
		if !ok || moment.Time < q.earliest {
			return 0
		}
		if v, p = q.formerPath(v, p, moment); v == nil {
			return moment.Time
		}
	}
}
