package fsm

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
)

// A caller could use a transaction to grant itself a permission, use it, and roll everything back without leaving a
// trace. This file detects steps that may widen the caller's access, so that such a transaction is audited. A node
// or role is "old" if it existed before the transaction. NodeID is the unique id of a node.

// An accessTracker notices steps that may give their caller access to an old node. It does not evaluate
// permissions, so it also reports a changed access rule that grants nothing.
type accessTracker struct {
	// mark is what Changes returned at the last update.
	mark int
	// knownRoles holds the roles that need no further check: the caller's roles at the first update, and roles
	// gained since that give no access to an old node.
	knownRoles map[path.Path]bool
	// created has the NodeID of the nodes that the steps have created.
	created map[uint64]bool
	widened bool
}

// update looks at the changes since its last call. Call it before each step.
func (a *accessTracker) update(tx *command.Tx) {
	switch {
	case a.widened, tx.Caller.Operator:
	case a.knownRoles == nil:
		a.knownRoles, a.created = make(map[path.Path]bool), make(map[uint64]bool)
		for _, role := range identity.CallerRoles(tx, &tx.Caller, tx.Time) {
			a.knownRoles[role] = true
		}
	default:
		a.addCreatedNodes(tx)
		a.widened = a.changedOldRule(tx) || a.movedOldNode(tx) || a.gainedOldRole(tx)
	}
	a.mark = tx.Changes()
}

func (a *accessTracker) addCreatedNodes(tx *command.Tx) {
	existed := make(map[uint64]bool) // a renamed node also arrives at a new path
	for before := range tree.NodesChangedSince(tx, a.mark) {
		if before != nil {
			existed[before.NodeID] = true
		}
	}
	for _, after := range tree.NodesChangedSince(tx, a.mark) {
		if after != nil && !existed[after.NodeID] {
			a.created[after.NodeID] = true
		}
	}
}

// changedOldRule reports whether a clause, grant, denial or two-person rule has changed on a node that
// existed before.
func (a *accessTracker) changedOldRule(tx *command.Tx) bool {
	before, after := facts.Changed(tx.Tx, a.mark)
	for _, object := range slices.Concat(before.Objects, after.Objects) {
		isRule := object.Kind == "clause" || object.Kind == "annotation" && strings.HasPrefix(object.Name, tree.TagTwoPeople)
		isRule = isRule || grants.Describes(object)
		if isRule && a.isOld(tx, object.Node.Path) {
			return true
		}
	}
	return false
}

// movedOldNode reports whether a node that existed before has gone to another directory.
func (a *accessTracker) movedOldNode(tx *command.Tx) bool {
	if tx.Format < grants.Format {
		return false
	}
	formerly := make(map[path.Path]uint64) // the NodeID of the changed nodes, by their former paths
	for before := range tree.NodesChangedSince(tx, a.mark) {
		if before != nil {
			formerly[before.Path] = before.NodeID
		}
	}
	parents := make(map[uint64]uint64) // maps the NodeID of a changed node to that of its former parent
	for before := range tree.NodesChangedSince(tx, a.mark) {
		if before != nil && !a.created[before.NodeID] {
			parents[before.NodeID] = cmp.Or(formerly[before.Path.Parent()], tree.RefTo(tx, before.Path.Parent()).NodeID)
		}
	}
	for _, after := range tree.NodesChangedSince(tx, a.mark) {
		if after == nil {
			continue
		}
		if former, ok := parents[after.NodeID]; ok && former != tree.RefTo(tx, after.Path.Parent()).NodeID {
			return true
		}
	}
	return false
}

func (a *accessTracker) isOld(tx *command.Tx, p path.Path) bool {
	return !a.created[tree.RefTo(tx, p).NodeID]
}

// gainedOldRole reports whether the caller has gained an old role, or a role that a clause or grant on an old node
// names. Becoming the manager of a new project does not count.
func (a *accessTracker) gainedOldRole(tx *command.Tx) bool {
	for _, role := range identity.CallerRoles(tx, &tx.Caller, tx.Time) {
		if a.knownRoles[role] {
			continue
		}
		if a.isOld(tx, role) {
			return true
		}
		for p := range tree.ClausesNaming(tx, role) {
			if a.isOld(tx, p) {
				return true
			}
		}
		if a.isGrantedOldNode(tx, role) {
			return true
		}
		a.knownRoles[role] = true
	}
	return false
}

func (a *accessTracker) isGrantedOldNode(tx *command.Tx, role path.Path) bool {
	if grants.Grants.Empty(tx) {
		return false
	}
	for grant := range grants.Grants.Naming(tx, tree.RefTo(tx, role).NodeID) {
		if !a.created[grant.At.NodeID] {
			return true
		}
	}
	return false
}
