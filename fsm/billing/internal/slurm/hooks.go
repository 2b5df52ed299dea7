package slurm

import (
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// CheckNoJobsRun refuses to remove a project or resource while a scheduler runs jobs on its allowance.
func CheckNoJobsRun(tx *command.Tx, p path.Path) error {
	for _, a := range funds.AllowancesAt(tx, p) {
		if a.Running > 0 {
			return fault.Conflict.New(`%s has running jobs on %s: wait for them, or see "acquired slurm release"`,
				a.ProjectPath, a.ResourcePath).With("path", string(p))
		}
	}
	return nil
}

// RemoveAllowances releases the allowances of a project or resource that is being removed.
func RemoveAllowances(tx *command.Tx, p path.Path) {
	for _, a := range funds.AllowancesAt(tx, p) {
		a.Drop(tx)
	}
	nodeID := tree.RefTo(tx, p).NodeID
	var names []aliases
	if tree.IsProject(p) {
		names = slices.Collect(allAliases.Between(tx, funds.AllowanceKey{Project: nodeID}, funds.AllowanceKey{Project: nodeID + 1}))
	} else if funds.Connectors.Ref(tx, schema.NodeID(nodeID)) != nil {
		funds.Connectors.Delete(tx.Tx, schema.NodeID(nodeID))
		names = slices.DeleteFunc(slices.Collect(allAliases.All(tx)), func(a aliases) bool { return a.key.Resource != nodeID })
	}
	for _, a := range names {
		allAliases.Delete(tx.Tx, a.key)
	}
}

// CheckNothingSaved refuses to remove a resource whose Slurm still has the connector's settings.
func CheckNothingSaved(r kv.Reader, p path.Path) error {
	if count := countSaved(r, tree.RefTo(r, p).NodeID); count > 0 {
		return errSettingsLeft(p, count)
	}
	return nil
}

// RemoveBindings forgets the Slurm accounts of a project, or the cluster of a resource.
func RemoveBindings(tx *command.Tx, p path.Path) {
	nodeID := tree.RefTo(tx, p).NodeID
	if tree.IsResource(p) {
		boundClusters.Delete(tx.Tx, schema.NodeID(nodeID))
		return
	}
	for _, b := range bindingsOf(tx, nodeID) {
		Bindings.Delete(tx.Tx, b.key())
	}
}

// KeepSchedulerState copies bindings, account names, saved settings and cluster names from the running cluster into a
// state that is being restored. These records describe Slurm, which a restore does not roll back.
func KeepSchedulerState(tx *command.Tx, r *command.Restore) {
	// Only nodes that were created in the history that the backup and the running cluster share are affected. A node id
	// (NodeID) contains the log index of the node's creation.
	backupKnew := func(nodeID uint64) bool { return r.Knew(tree.IndexOfBirth(nodeID)) }
	for _, b := range slices.Collect(Bindings.All(tx)) {
		if backupKnew(b.Project.NodeID) && b.Project.Find(r.Cluster) != nil {
			unbind(tx, b)
		}
	}
	for b := range Bindings.All(r.Cluster) {
		if backupKnew(b.Project.NodeID) {
			Bindings.Put(tx.Tx, b)
		}
	}
	for a := range allAliases.All(r.Cluster) {
		if backupKnew(a.key.Project) && backupKnew(a.key.Resource) {
			allAliases.Put(tx.Tx, a)
		}
	}
	for _, s := range slices.Collect(savedAssociations.All(tx)) {
		if backupKnew(s.key.resource) {
			savedAssociation{key: s.key}.store(tx)
		}
	}
	for s := range savedAssociations.All(r.Cluster) {
		if backupKnew(s.key.resource) {
			s.store(tx)
		}
	}
	for _, c := range slices.Collect(boundClusters.All(tx)) {
		if backupKnew(c.resource.NodeID) {
			boundClusters.Delete(tx.Tx, schema.NodeID(c.resource.NodeID))
		}
	}
	for c := range boundClusters.All(r.Cluster) {
		if backupKnew(c.resource.NodeID) {
			boundClusters.Put(tx.Tx, c)
		}
	}
}
