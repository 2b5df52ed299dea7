package tree

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/path"
)

// Rename gives a node another path, which must be free, and takes what hangs on it
// along. It remains the node it was. Of a subtree, what is above is renamed first.
// Call PrepareRename for the whole subtree before that.
func Rename(tx *command.Tx, n *Node, to path.Path) {
	relocate(tx, n, to)
	note(tx, Event{What: Moved, Path: to, From: n.Path})
}

// Move is Rename for a whole subtree that goes to another directory. Its top comes first. Other rules apply
// there, so watchers are told of the old paths and the new ones separately.
func Move(tx *command.Tx, subtree []*Node, to path.Path) {
	for i := len(subtree) - 1; i >= 0; i-- {
		note(tx, Event{What: Removed, Path: subtree[i].Path})
	}
	from := subtree[0].Path
	for _, n := range subtree {
		moved := to + n.Path[len(from):]
		relocate(tx, n, moved)
		note(tx, Event{What: Created, Path: moved})
	}
}

func relocate(tx *command.Tx, n *Node, to path.Path) {
	if tx.Format >= 3 {
		renames.Put(tx.Tx, renamedTo(tx, n, to))
	}
	nodes.Delete(tx.Tx, n.Path)
	nodes.Insert(tx.Tx, Node{Path: to, Kind: n.Kind, Created: n.Created, Born: n.Born})
	if of, ok := texts.Get(tx, n.Path); ok {
		texts.Delete(tx.Tx, n.Path)
		of.path = to
		texts.Put(tx.Tx, of)
	}
	if of, ok := clauseTable.Get(tx, n.Path); ok {
		clauseTable.Delete(tx.Tx, n.Path)
		of.path = to
		clauseTable.Put(tx.Tx, of)
	}
	permission.Move(tx, n.Path, to)
}
