package usage

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
)

// checkNothingSaved refuses to remove a resource whose Slurm still has the connector's settings.
func checkNothingSaved(r kv.Reader, p path.Path) error {
	if count := countSaved(r, tree.RefTo(r, p).Born); count > 0 {
		return errSettingsLeft(p, count)
	}
	return nil
}

// removeBindings forgets the Slurm accounts of a project, or the cluster of a resource.
func removeBindings(tx *command.Tx, p path.Path) {
	born := tree.RefTo(tx, p).Born
	if tree.IsResource(p) {
		boundClusters.Delete(tx.Tx, schema.NodeID(born))
		return
	}
	for _, b := range bindingsOf(tx, born) {
		bindings.Delete(tx.Tx, b.key())
	}
}

// keepSchedulerState carries over a restore what describes Slurm, which the restore does not take back.
func keepSchedulerState(tx *command.Tx, r *command.Restore) {
	knew := func(born uint64) bool { return r.Knew(tree.IndexOfBirth(born)) }
	for _, b := range slices.Collect(bindings.All(tx)) {
		if knew(b.project.Born) && b.project.Find(r.Cluster) != nil {
			unbind(tx, b)
		}
	}
	for b := range bindings.All(r.Cluster) {
		if knew(b.project.Born) {
			bindings.Put(tx.Tx, b)
		}
	}
	for a := range allAliases.All(r.Cluster) {
		if knew(a.key.Project) && knew(a.key.Resource) {
			allAliases.Put(tx.Tx, a)
		}
	}
	for _, s := range slices.Collect(savedAssociations.All(tx)) {
		if knew(s.key.resource) {
			savedAssociation{key: s.key}.store(tx)
		}
	}
	for s := range savedAssociations.All(r.Cluster) {
		if knew(s.key.resource) {
			s.store(tx)
		}
	}
	for _, c := range slices.Collect(boundClusters.All(tx)) {
		if knew(c.resource.Born) {
			boundClusters.Delete(tx.Tx, schema.NodeID(c.resource.Born))
		}
	}
	for c := range boundClusters.All(r.Cluster) {
		if knew(c.resource.Born) {
			boundClusters.Put(tx.Tx, c)
		}
	}
}
