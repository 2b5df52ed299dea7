package acl

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// AllowedUntil returns the first time after now at which the caller loses one of the operations, or limit.
// That can only happen when its login or account expires, or a role, a clause or a grant starts or ends.
func AllowedUntil(r kv.Reader, caller *command.Caller, p path.Path, operations []command.Operation, now, limit int64) int64 {
	limit = activeUntil(r, caller, limit)
	changes := roleBoundaries(r, caller.Principal)
	for above := range p.Ancestors() {
		for _, clause := range tree.Clauses(r, above) {
			changes = append(changes, clause.Start, clause.End)
		}
	}
	// A role that starts later can bring grants of its own, so the ends of all groups' grants count.
	changes = append(changes, grantEnds(r, caller, now, p)...)
	for grant := range permission.Grants.GroupsAbove(r, p) {
		for _, entry := range grant.Entries {
			changes = append(changes, entry.End)
		}
	}
	var needs []command.Need
	for _, o := range operations {
		needs = append(needs, command.Need{Operation: o, Path: p})
	}
	return firstLoss(changes, now, limit, func(at int64) bool { return Allow(r, caller, at, needs) != nil })
}

// HeldUntil returns the first time after now at which the caller loses one of the roles, or limit.
func HeldUntil(r kv.Reader, caller *command.Caller, roles []path.Path, now, limit int64) int64 {
	limit = activeUntil(r, caller, limit)
	return firstLoss(roleBoundaries(r, caller.Principal), now, limit, func(at int64) bool {
		held := make(map[path.Path]bool)
		for _, role := range identity.CallerRoles(r, caller, at) {
			held[role] = true
		}
		return slices.ContainsFunc(roles, func(role path.Path) bool { return !held[role] })
	})
}

// MemberUntil returns the first time at which the end of a membership takes from the caller one of the roles,
// or one of the needed permissions. It returns limit if that is earlier. AllowedUntil and HeldUntil do not
// see those ends, because a project keeps them apart from its roles.
func MemberUntil(v *command.Reading, caller *command.Caller, roles []path.Path, needs []command.Need, limit int64) int64 {
	ends := membershipEnds(v, v.Hooks, caller.Principal)
	if len(ends) == 0 {
		return limit
	}
	for _, role := range roles {
		limit = min(limit, ends.of(role))
	}
	// A role that ends before the membership cannot take its place.
	ends.addApplied(v, v.Time, caller.Principal)
	for _, need := range needs {
		if lost := lostAt(v, v.Time, caller, ends, need.Operation, need.Path); lost != 0 {
			limit = min(limit, lost)
		}
	}
	return limit
}

// activeUntil returns when the caller's login or account expires, or limit if that is earlier.
func activeUntil(r kv.Reader, caller *command.Caller, limit int64) int64 {
	if caller.Expires != 0 {
		limit = min(limit, caller.Expires)
	}
	if end := identity.EndOf(r, caller.Principal); end != 0 {
		limit = min(limit, end)
	}
	return limit
}

// roleBoundaries returns the starts and ends of a principal's own and inherited roles.
func roleBoundaries(r kv.Reader, principal path.Path) (times []int64) {
	for above := range principal.Ancestors() {
		for _, role := range identity.Applied(r, above) {
			times = append(times, role.Start, role.End)
		}
	}
	return times
}

// firstLoss returns the earliest of the times between now and limit at which isLost is true, or limit.
func firstLoss(times []int64, now, limit int64, isLost func(at int64) bool) int64 {
	slices.Sort(times)
	for _, at := range slices.Compact(times) {
		if now < at && at < limit && isLost(at) {
			return at
		}
	}
	return limit
}
