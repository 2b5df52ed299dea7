package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
)

// This file compares the grants and denials of a backup (r.Backup, "saved") with those of the running cluster
// (r.Cluster, "current"). Nodes are matched by their ids (NodeID), so renames do not matter. An id only means the
// same node in both states if they share the log up to the node's creation, which r.Knew reports.

var (
	grantKind = command.AccessKind{Name: "grants", List: "permission list", Revoke: "permission revoke PATH --op OPERATION --to WHO"}
	// The remedy for a lost denial is to deny the access again. No command lists the lost denials, because the
	// restore drops their audit records too.
	denialKind = command.AccessKind{Name: "permissions that had been denied since", Revoke: "permission deny PATH --op OPERATION --to WHO"}
)

// OnRestore counts the grants that a restore brings back and the denials that it loses, for the report to the
// operator. As with clauses and roles, it does not correct them, because restoring a backup is how a mistaken
// change is undone.
func OnRestore(tx *command.Tx, r *command.Restore) {
	for saved := range grants.Grants.All(r.Backup) {
		current := counterpart(grants.Grants, r.Cluster, &saved, func(n grants.Node) *tree.Node {
			if found := nodeOf(r.Backup, n); found != nil {
				return tree.Counterpart(r, found)
			}
			return nil
		})
		// A saved entry gives more access if it is unexpired, and the cluster's entry is missing or expires
		// earlier.
		givesMore := func(entry grants.Entry) bool {
			currentEntry, has := current.Entry(entry.Operation, tx.Time)
			return entry.HoldsAt(tx.Time) && (!has || currentEntry.End != 0 && entry.HoldsAt(currentEntry.End))
		}
		if slices.ContainsFunc(saved.Entries, givesMore) {
			r.Report.CameBack.Add(grantKind)
		}
	}
	inBackup := func(n grants.Node) *tree.Node {
		for _, p := range tree.Ref(n).Paths(r.Cluster) { // it may have been renamed since
			if found := nodeOf(r.Backup, grants.Node{Path: p, NodeID: n.NodeID}); found != nil && r.Knew(found.Created) {
				return found
			}
		}
		return nil
	}
	for current := range grants.Denials.All(r.Cluster) {
		if inBackup(current.At) == nil || inBackup(current.Subject) == nil {
			continue
		}
		saved := counterpart(grants.Denials, r.Backup, &current, inBackup)
		if operationsOf(&current, tx.Time)&^operationsOf(saved, tx.Time) != 0 {
			r.Report.CameBack.Add(denialKind)
		}
	}
}

// counterpart looks up a grant or denial in another state, and returns an empty rule if that state has none. find
// maps the rule's path and subject to the nodes of the other state.
func counterpart(t *grants.Table, other kv.Reader, rule *grants.Rule, find func(grants.Node) *tree.Node) *grants.Rule {
	at := find(rule.At)
	if at == nil || rule.Subject != grants.Everyone && find(rule.Subject) == nil {
		return new(grants.Rule)
	}
	if found := t.Find(other, at.Path, rule.Subject); found != nil {
		return found
	}
	return new(grants.Rule)
}

// nodeOf is tree.Ref.Find, but also finds the root.
func nodeOf(r kv.Reader, n grants.Node) *tree.Node {
	if n.NodeID == 0 {
		return tree.Find(r, n.Path)
	}
	return tree.Ref(n).Find(r)
}
