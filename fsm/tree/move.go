package tree

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree/grants"
)

// Rename moves a node to an unused path. The node retains its id, annotations, grants and denials. To rename
// a subtree, call PrepareRename for all of its nodes, and then rename parents before their children.
func Rename(tx *command.Tx, n *Node, to path.Path) {
	relocate(tx, n, to)
	recordEvent(tx, Event{What: Moved, Path: to, From: n.Path})
}

// Move moves a subtree, listed with its root first, to another directory. Different access rules apply in the new
// directory, so watchers get separate events for the removal of the old paths and the creation of the new paths.
func Move(tx *command.Tx, subtree []*Node, to path.Path) {
	for i := len(subtree) - 1; i >= 0; i-- {
		recordEvent(tx, Event{What: Removed, Path: subtree[i].Path})
	}
	from := subtree[0].Path
	for _, n := range subtree {
		moved := to + n.Path[len(from):]
		relocate(tx, n, moved)
		recordEvent(tx, Event{What: Created, Path: moved})
	}
}

// relocate stores a node and its texts and access rules under a new path, without recording an event.
func relocate(tx *command.Tx, n *Node, to path.Path) {
	if tx.Format >= 3 {
		renames.Put(tx.Tx, renamedTo(tx, n, to))
	}
	nodes.Delete(tx.Tx, n.Path)
	nodes.Insert(tx.Tx, Node{Path: to, Kind: n.Kind, Created: n.Created, NodeID: n.NodeID})
	if stored, ok := texts.Get(tx, n.Path); ok {
		texts.Delete(tx.Tx, n.Path)
		stored.path = to
		texts.Put(tx.Tx, stored)
	}
	if stored, ok := clauseTable.Get(tx, n.Path); ok {
		clauseTable.Delete(tx.Tx, n.Path)
		stored.path = to
		clauseTable.Put(tx.Tx, stored)
	}
	grants.Move(tx, n.Path, to)
}
