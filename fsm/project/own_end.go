package project

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// Nobody keeps or grants access beyond their own end date. Two rules see to that:
//
//   - A membership ends no later than the permission of whoever grants it.
//   - A membership that somebody gave themselves in a subproject follows the end of the one that allowed
//     it, because that end may be set later.

// ownEndFormat is the first format with these rules, and in which memberships have inviters and a history.
const ownEndFormat = 5

// outlasts compares two ends, of which 0 is never.
func outlasts(end, other int64) bool { return other != 0 && (end == 0 || end > other) }

// endLimit is how long the caller may grant memberships of a project.
type endLimit struct {
	project path.Path
	end     int64
	// applied is end once a membership has got it by default.
	applied int64
}

func endLimitIn(tx *command.Tx, p path.Path) *endLimit {
	return &endLimit{project: p, end: acl.EndOfPermission(tx, &tx.Caller, command.Admin, p)}
}

// resolve returns the end for a new membership. Without a requested end, that is the limit.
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

func membershipsOf(r kv.Reader, born uint64) []membership {
	return slices.Collect(memberships.Between(r, membershipKey{born: born}, membershipKey{born: born + 1}))
}

func listMembershipEnds(r kv.Reader, principal path.Path, add func(project path.Path, end int64)) {
	// Only the rows are charged, so that a large change of the tree fits the budget as it did in format 4.
	var all []membership
	meter := kv.MeterOf(r)
	meter.Uncounted(func() { all = membershipsOf(r, tree.RefTo(r, principal).Born) })
	meter.Charge(len(all))
	for _, m := range all {
		if m.end != 0 {
			add(m.project, m.end)
		}
	}
}

// selfGrantedThrough returns the project above p that the caller leads for the longest time, if the
// caller is the principal who gets access to p. Otherwise it returns "".
func selfGrantedThrough(tx *command.Tx, principal, p path.Path) path.Path {
	if tx.Format < ownEndFormat || principal != tx.Caller.Principal || tx.Caller.Operator {
		return ""
	}
	return longestLedAbove(tx, principal, p)
}

// moveDependentEnds passes a changed end on to the memberships that the member granted through this one.
func (m membership) moveDependentEnds(tx *command.Tx, previous int64) {
	if tx.Format < ownEndFormat || m.end == previous {
		return
	}
	// A project comes before its subprojects, so one pass reaches every level.
	type move struct{ from, to int64 }
	moves := map[path.Path]move{m.project: {previous, m.end}}
	for _, below := range membershipsOf(tx, m.member.Born) {
		above, moved := moves[below.through]
		if moved && (below.end == above.from || outlasts(below.end, above.to)) {
			moves[below.project] = move{below.end, above.to}
			below.end = above.to
			below.store(tx)
		}
	}
}

// leads reports whether a member with an end date is a deputy or the manager.
func (m membership) leads(tx *command.Tx) bool {
	return m.deputy || tx.Format >= ownEndFormat && hasRole(tx, m.member.Path, role(m.project, manager))
}

// handOver gives a subproject whose manager's time is up to the nearest permanent manager above it. It
// returns that manager, or "" if none can take another project.
func handOver(tx *command.Tx, p path.Path) path.Path {
	for above := p.Parent(); tree.IsProject(above); above = above.Parent() {
		next := managerOf(tx, above)
		if next == "" || membershipOf(tx, next, above).end != 0 {
			continue
		}
		of, _ := projects.Get(tx, p)
		err := tx.Step(func() error {
			_, err := of.appoint(tx, string(next))
			return err
		})
		if err == nil {
			projects.Put(tx.Tx, of)
			return next
		}
	}
	return ""
}
