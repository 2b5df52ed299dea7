package project

import (
	"slices"
	"strings"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// The functions in this file compare a cluster with the state that a restore would give it, for the restore's report.

// HasOwnLevels reports whether security levels are set on the node itself.
func HasOwnLevels(r kv.Reader, p path.Path) bool {
	_, ok := levelTable.Get(r, nodeKey(tree.RefTo(r, p).NodeID))
	return ok
}

// LoosensLevels reports whether a restore lowers the levels that a node requires, or raises or extends its
// certification. current and saved are the node's paths in the two states.
func LoosensLevels(cluster, restored kv.Reader, current, saved path.Path, now int64) bool {
	if !isCertified(saved) {
		return !Required(restored, saved).Reaches(Required(cluster, current))
	}
	isHigherAt := func(at int64) bool {
		return !Certified(cluster, current, at).Reaches(Certified(restored, saved, at))
	}
	own, _ := levelTable.Get(cluster, nodeKey(tree.RefTo(cluster, current).NodeID))
	return isHigherAt(now) || own.ends > now && isHigherAt(own.ends)
}

// ServicesWithRevertedActions returns the sorted services that have an action in the restored state which the cluster
// lacks, or guards differently.
func ServicesWithRevertedActions(cluster, restored kv.Reader) (services []string) {
	sameGuard := func(a, b guard) bool { return a.deny == b.deny && slices.Equal(a.names, b.names) }
	for saved := range actions.All(restored) {
		current, _ := actions.Get(cluster, kv.StringKey(saved.name))
		if !slices.EqualFunc(saved.guards, current.guards, sameGuard) {
			service, _, _ := strings.Cut(saved.name, "/")
			services = append(services, service)
		}
	}
	return slices.Compact(services)
}
