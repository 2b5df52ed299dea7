package project

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// Nobody may keep or grant access beyond their own end date. Two rules ensure that:
//
//   - A membership ends no later than the permission of the person who grants it.
//   - A self-granted membership in a subproject follows the end date of the membership that allowed
//     it, because that date may be set later.

// ownEndFormat is the first format with these rules, and in which memberships have inviters and a history.
const ownEndFormat = 5

// outlasts reports whether end is later than other. For both, 0 means never.
func outlasts(end, other int64) bool { return other != 0 && (end == 0 || end > other) }

// endLimit is the latest end date that the caller may give to memberships of a project. An end of 0 is no limit.
type endLimit struct {
	project path.Path
	end     int64
	// applied is set to end once that was used as the default for a membership. Responses report it.
	applied int64
}

func endLimitIn(tx *command.Tx, p path.Path) *endLimit {
	return &endLimit{project: p, end: acl.EndOfPermission(tx, &tx.Caller, command.Admin, p)}
}

// resolve validates the requested end date of a new membership, and returns it. The default is the limit.
func (l *endLimit) resolve(tx *command.Tx, requested int64) (int64, error) {
	switch {
	case requested == 0:
		l.applied = l.end
		return l.end, nil
	case outlasts(requested, l.end):
		return 0, acl.CheckGrantEnd(tx, command.Admin, l.project, requested)
	}
	return requested, checkEnd(tx, requested)
}

func membershipsOf(r kv.Reader, nodeID uint64) []membership {
	return slices.Collect(memberships.Between(r, membershipKey{nodeID: nodeID}, membershipKey{nodeID: nodeID + 1}))
}

// listMembershipEnds calls add for each of a principal's memberships that has an end date.
func listMembershipEnds(r kv.Reader, principal path.Path, add func(project path.Path, end int64)) {
	// Only the rows are charged, so that a large change of the tree fits the budget as it did in format 4.
	var all []membership
	meter := kv.MeterOf(r)
	meter.Uncounted(func() { all = membershipsOf(r, tree.RefTo(r, principal).NodeID) })
	meter.Charge(len(all))
	for _, m := range all {
		if m.end != 0 {
			add(m.project, m.end)
		}
	}
}

// selfGrantedThrough returns the value of membership.through for a grant to principal in p. If callers grant access to
// themselves, that is the ancestor of p in which their role as manager or deputy lasts longest. Otherwise it is "".
func selfGrantedThrough(tx *command.Tx, principal, p path.Path) path.Path {
	if tx.Format < ownEndFormat || principal != tx.Caller.Principal || tx.Caller.Operator {
		return ""
	}
	return longestLedAbove(tx, principal, p)
}

// moveDependentEnds propagates a changed end date to the memberships that were self-granted through this one.
func (m membership) moveDependentEnds(tx *command.Tx, previous int64) {
	if tx.Format < ownEndFormat || m.end == previous {
		return
	}
	// A project comes before its subprojects, so one pass reaches every level.
	type move struct{ from, to int64 }
	moves := map[path.Path]move{m.project: {previous, m.end}}
	for _, below := range membershipsOf(tx, m.member.NodeID) {
		above, moved := moves[below.through]
		// A dependent membership follows if it had the same end date, or would outlast the new one.
		if moved && (below.end == above.from || outlasts(below.end, above.to)) {
			moves[below.project] = move{below.end, above.to}
			below.end = above.to
			below.store(tx)
		}
	}
}

// isLeader reports whether a member with an end date is a deputy or the manager.
func (m membership) isLeader(tx *command.Tx) bool {
	return m.deputy || (tx.Format >= ownEndFormat && hasRole(tx, m.member.Path, projectRole(m.project, managerRole)))
}

// handOver replaces the departing manager of subproject p with the nearest permanent manager of an ancestor. It
// returns the new manager, or "" if none can take the project.
func handOver(tx *command.Tx, p path.Path) path.Path {
	for above := p.Parent(); tree.IsProject(above); above = above.Parent() {
		next := managerOf(tx, above)
		if next == "" || membershipOf(tx, next, above).end != 0 {
			continue
		}
		proj, _ := projects.Get(tx, p)
		err := tx.Step(func() error {
			_, err := proj.appointManager(tx, string(next))
			return err
		})
		if err == nil {
			projects.Put(tx.Tx, proj)
			return next
		}
	}
	return ""
}
