package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
)

// This file predicts how long a caller's access will last, from the start and expiry times that are already
// stored. The "limit" parameters are the latest time of interest, which is returned if access lasts that
// long.

// AllowedUntil returns the first time after now at which the caller loses one of the operations on a path, or
// limit if that is earlier. It considers the expiry of the caller's login and account, and the times at which
// roles, clauses and grants start or expire. For project memberships, see MemberUntil.
func AllowedUntil(r kv.Reader, caller *command.Caller, p path.Path, operations []command.Operation, now, limit int64) int64 {
	limit = activeUntil(r, caller, limit)
	times := roleBoundaries(r, caller.Principal)
	for ancestor := range p.Ancestors() {
		for _, clause := range tree.Clauses(r, ancestor) {
			times = append(times, clause.Start, clause.End)
		}
	}
	// The caller could gain a role later, and with it that role's grants. So include the expiry of the grants
	// to all roles, not only to those that it holds now.
	times = append(times, grantEnds(r, caller, now, p)...)
	for grant := range grants.Grants.GroupsAbove(r, p) {
		for _, entry := range grant.Entries {
			times = append(times, entry.End)
		}
	}
	var needs []command.Need
	for _, o := range operations {
		needs = append(needs, command.Need{Operation: o, Path: p})
	}
	return firstLoss(times, now, limit, func(at int64) bool { return Allow(r, caller, at, needs) != nil })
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

// MemberUntil returns the first time at which the caller loses one of the roles or permissions because a
// project membership expires, or limit if that is earlier. AllowedUntil and HeldUntil miss these expiries,
// because they are stored with the project rather than with the applied roles.
func MemberUntil(v *command.ReadView, caller *command.Caller, roles []path.Path, needs []command.Need, limit int64) int64 {
	ends := membershipEnds(v, v.Hooks, caller.Principal)
	if len(ends) == 0 {
		return limit
	}
	for _, role := range roles {
		limit = min(limit, ends.endOf(role))
	}
	// Include the expiry of applied roles: a role that expires first cannot make up for a lost membership.
	ends.addApplied(v, v.Time, caller.Principal)
	for _, need := range needs {
		if lost := permissionLostAt(v, v.Time, caller, ends, need.Operation, need.Path); lost != 0 {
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
