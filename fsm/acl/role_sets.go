package acl

import (
	"slices"

	"acquired/fsm/core/path"
)

// roleSets describes a group of principals as a clause does: the principals that hold at least one role from each
// set. For example, {{a, b}, {c}} means "(a or b) and c".
type roleSets [][]path.Path

// meetsSet reports whether every principal in the group is certain to hold a role from the set. That is the case if
// one of the group's own sets is a subset of the set.
func (who roleSets) meetsSet(set []path.Path) bool {
	inSet := make(map[path.Path]bool, len(set))
	for _, role := range set {
		inSet[role] = true
	}
	isOutside := func(role path.Path) bool { return !inSet[role] }
	return slices.ContainsFunc(who, func(own []path.Path) bool { return !slices.ContainsFunc(own, isOutside) })
}

// meets reports whether every principal in the group also belongs to the group others.
func (who roleSets) meets(others roleSets) bool {
	return !slices.ContainsFunc(others, func(set []path.Path) bool { return !who.meetsSet(set) })
}

// or returns the union of two groups. It distributes "or" over "and": "(a and b) or c" becomes "(a or c) and (b or
// c)".
func (who roleSets) or(others roleSets) (both roleSets) {
	for _, set := range who {
		for _, other := range others {
			union := slices.Concat(set, other)
			slices.Sort(union)
			both = both.and(slices.Compact(union))
		}
	}
	return both
}

// and narrows the group to the principals that also hold a role from the set. It drops the sets that become
// redundant.
func (who roleSets) and(set []path.Path) roleSets {
	if who.meetsSet(set) {
		return who
	}
	return append(slices.DeleteFunc(who, roleSets{set}.meetsSet), set)
}
