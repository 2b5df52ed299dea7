package tree

import (
	"slices"

	"acquired/fsm/command"
)

var ruleKind = command.AccessKind{Name: "paths with their old access rules", List: "acl describe PATH"}

// OnRestore reports where the access rules change. They are data: a restore is how a mistake is undone.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	for saved := range clauseTable.All(r.Backup) {
		there := Counterpart(r, Find(r.Backup, saved.path))
		if r.Record.Rebuild || there != nil && !slices.EqualFunc(saved.all, Clauses(r.Cluster, there.Path), sameClause) {
			r.Report.CameBack.Add(ruleKind)
		}
	}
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

// Counterpart returns what a node of a backup is in the cluster that restores it, where it may have been
// renamed. It returns nil if the cluster has removed the node, or never had it.
func Counterpart(r *command.Restore, saved *Node) *Node {
	if !r.Knew(saved.Created) {
		return nil
	}
	if saved.Born == 0 { // the root
		return Find(r.Cluster, saved.Path)
	}
	// An earlier restore may have taken the cluster back to one of the node's former paths.
	for _, p := range (Ref{saved.Path, saved.Born}).Paths(r.Backup) {
		if n := (Ref{p, saved.Born}).Find(r.Cluster); n != nil {
			return n
		}
	}
	return nil
}
