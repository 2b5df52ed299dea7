package project

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file ends the things that depended on a membership. A leader is a project's manager or one of the deputies.
// Leaders can add themselves to subprojects. Such a membership is self-granted, and its field through names the project
// that they lead. For example, if a deputy of /project/a joins /project/a/b and later leaves /project/a, the membership
// in /project/a/b ends too.

// dependentsFormat is the first format in which subprojects, jobs and requests end with a membership.
const dependentsFormat = 6

// endingMembership reads a membership for endDependents. The read is not charged as work, because earlier
// formats did not make it.
func endingMembership(r kv.Reader, principal, p path.Path) (m membership) {
	kv.MeterOf(r).Uncounted(func() { m = membershipOf(r, principal, p) })
	return m
}

// endDependents ends the subproject memberships, jobs and requests that depended on a membership. Every way to
// lose a membership or the manager's role calls it afterwards. It returns nil if there is nothing to report.
func (m membership) endDependents(tx *command.Tx) *pb.MembershipEffects {
	if tx.Format < dependentsFormat {
		return nil
	}
	principal := m.member.Current(tx)
	effects := &pb.MembershipEffects{}
	m.endSelfGranted(tx, effects)
	for _, p := range ProjectsOf(tx, principal) {
		if p == m.project || !p.Under(m.project) {
			continue
		}
		below := membershipOf(tx, principal, p)
		if outlasts(below.end, tx.Time) || below.given.isValid(tx.Time) {
			effects.KeptSubprojects = append(effects.KeptSubprojects, string(p))
		} else {
			effects.LeftSubprojects = append(effects.LeftSubprojects, string(p))
		}
	}
	slices.Sort(effects.KeptSubprojects)

	// The principal loses access to this project, and to the subprojects of which they are not a member, unless they
	// still lead an ancestor.
	lost := func(p path.Path) bool {
		isAffected := p == m.project || (p.Under(m.project) && !isMember(tx, principal, p))
		return isAffected && longestLedAbove(tx, principal, p) == ""
	}
	for i := range tx.Hooks {
		if end := tx.Hooks[i].EndMembership; end != nil {
			end(tx, principal, m.project, lost, effects)
		}
	}
	if principal != tx.Caller.Principal { // members already know their own projects
		hideSubprojects(tx, effects)
	}
	listed := len(effects.LeftSubprojects) + len(effects.KeptSubprojects) + len(effects.RevokedRequests)
	if listed == 0 && effects.CancelledJobs == 0 && !effects.MoreJobs {
		return nil
	}
	return effects
}

// endSelfGranted ends the memberships in subprojects that the member granted themselves through this one.
func (m membership) endSelfGranted(tx *command.Tx, effects *pb.MembershipEffects) {
	// Act as the cluster, so that the caller's own end date and memberships do not affect the handovers.
	defer func(caller command.Caller) { tx.Caller = caller }(tx.Caller)
	tx.Caller = command.Caller{Principal: command.System}

	principal := m.member.Current(tx)
	ended := map[path.Path]membership{m.project: m}
	// A project comes before its subprojects, so one pass reaches every level.
	for _, listed := range membershipsOf(tx, m.member.NodeID) {
		above, hasEnded := ended[listed.through]
		if !hasEnded {
			continue
		}
		below := membershipOf(tx, principal, listed.project)
		if led := longestLedAbove(tx, principal, below.project); led != "" {
			below.moveUnder(tx, above, membershipOf(tx, principal, led))
			continue
		}
		if tx.StepDone() { // out of budget: let Expire end it, before any later command runs
			below.end = tx.Time
			below.store(tx)
			continue
		}
		if isManager(tx, principal, below.project) && handOver(tx, below.project) != "" {
			effects.HandedOver = append(effects.HandedOver, string(below.project))
		}
		ended[below.project] = below
		if below.returnToGiven(tx) {
			continue
		}
		proj, _ := projects.Get(tx, below.project)
		acl.TakeRoles(tx, proj.endMembership(tx, principal)...)
		effects.LeftSubprojects = append(effects.LeftSubprojects, string(below.project))
	}
}

// moveUnder makes a self-granted membership depend on the membership to instead of from, because the member could grant
// it again as a leader of to's project. It takes to's end date if it had from's, or would otherwise outlast to.
func (m membership) moveUnder(tx *command.Tx, from, to membership) {
	previous := m.end
	if m.end == from.end || outlasts(m.end, to.end) {
		m.end = to.end
	}
	m.through = to.project
	m.store(tx)
	m.moveDependentEnds(tx, previous)
}

// longestLedAbove returns the ancestor of p in which a principal's role as a leader ends last, or "" if the
// principal leads none.
func longestLedAbove(r kv.Reader, principal, p path.Path) (led path.Path) {
	var latest int64
	for above := range p.Parent().Ancestors() {
		if !tree.IsProject(above) || !hasRole(r, principal, projectRole(above, managerRole)) {
			continue
		}
		if end := membershipOf(r, principal, above).end; led == "" || outlasts(end, latest) {
			led, latest = above, end
		}
	}
	return led
}

// hideSubprojects removes the subprojects that the caller may not View from effects.
func hideSubprojects(tx *command.Tx, effects *pb.MembershipEffects) {
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	isHidden := func(p string) bool { return !names.Known(path.Path(p)) }
	effects.LeftSubprojects = slices.DeleteFunc(effects.LeftSubprojects, isHidden)
	effects.HandedOver = slices.DeleteFunc(effects.HandedOver, isHidden)
	effects.KeptSubprojects = slices.DeleteFunc(effects.KeptSubprojects, isHidden)
}
