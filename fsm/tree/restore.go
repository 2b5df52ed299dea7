package tree

import (
	"slices"

	"acquired/fsm/core/command"
)

// This file compares a backup that is being restored (r.Backup) with the running cluster's state (r.Cluster).
// r.Knew(index) reports whether the two share the log up to that index. Only then does a node id (NodeID) from that
// index mean the same node in both states.

var ruleKind = command.AccessKind{Name: "paths with their old access rules", List: "acl describe PATH"}

// OnRestore counts the paths whose clauses the restore changes, for the report to the operator. It does not keep
// the cluster's newer clauses, because restoring a backup is how a mistaken change to them is undone.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	for saved := range clauseTable.All(r.Backup) {
		counterpart := Counterpart(r, Find(r.Backup, saved.path))
		// Count a path whose saved clauses differ from its current clauses. A rebuilt cluster has no record of what
		// happened after the backup, so every path with clauses is counted.
		if r.Record.Rebuild || counterpart != nil && !slices.EqualFunc(saved.all, Clauses(r.Cluster, counterpart.Path), sameClause) {
			r.Report.CameBack.Add(ruleKind)
		}
	}
	// Also count the paths that have clauses in the cluster, but had none in the backup.
	for current := range clauseTable.All(r.Cluster) {
		saved := RefTo(r.Cluster, current.path).Find(r.Backup)
		if saved != nil && r.Knew(saved.Created) && len(Clauses(r.Backup, saved.Path)) == 0 {
			r.Report.CameBack.Add(ruleKind)
		}
	}
}

func sameClause(a, b Clause) bool {
	return a.Header == b.Header && a.Operation == b.Operation && a.Local == b.Local && a.EndWidens == b.EndWidens &&
		a.Default == b.Default && slices.EqualFunc(a.Sets, b.Sets, slices.Equal)
}

// Counterpart looks up a node of the backup in the running cluster, where the node may have been renamed. It
// returns nil if the cluster has removed the node, or never had it.
func Counterpart(r *command.Restore, saved *Node) *Node {
	if !r.Knew(saved.Created) {
		return nil
	}
	if saved.NodeID == 0 { // the root
		return Find(r.Cluster, saved.Path)
	}
	// An earlier restore may have taken the cluster back to one of the node's former paths.
	for _, p := range (Ref{saved.Path, saved.NodeID}).Paths(r.Backup) {
		if n := (Ref{p, saved.NodeID}).Find(r.Cluster); n != nil {
			return n
		}
	}
	return nil
}
