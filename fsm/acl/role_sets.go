package acl

import (
	"slices"

	"acquired/fsm/path"
)

// roleSets stands for the principals that hold a role from each set, as in a clause.
type roleSets [][]path.Path

// meetsSet reports whether all these principals hold a role from the set.
func (who roleSets) meetsSet(set []path.Path) bool {
	inSet := make(map[path.Path]bool, len(set))
	for _, role := range set {
		inSet[role] = true
	}
	isOutside := func(role path.Path) bool { return !inSet[role] }
	return slices.ContainsFunc(who, func(own []path.Path) bool { return !slices.ContainsFunc(own, isOutside) })
}

// meets reports whether all these principals are among the others.
func (who roleSets) meets(others roleSets) bool {
	return !slices.ContainsFunc(others, func(set []path.Path) bool { return !who.meetsSet(set) })
}

// or returns exactly these principals and the others.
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

// and adds a set, and drops the sets that become redundant.
func (who roleSets) and(set []path.Path) roleSets {
	if who.meetsSet(set) {
		return who
	}
	return append(slices.DeleteFunc(who, roleSets{set}.meetsSet), set)
}
