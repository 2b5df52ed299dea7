package tree

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// Ref is a stored reference to a node. It follows the node through renames, and never resolves to
// another node that later takes the path.
type Ref struct {
	// Path is where the node was when the reference was made.
	Path path.Path
	// NodeID is the node's unique id, which survives renames and is never reused. It is 0 if no node was at Path.
	NodeID uint64
}

// Fields encodes or decodes the reference. It is a [kv.Layout].
func (ref *Ref) Fields(f kv.Fields) kv.Fields { return f.Path(&ref.Path).Uint(&ref.NodeID) }

// RefTo returns a reference to the node at p.
func RefTo(r kv.Reader, p path.Path) Ref {
	if n := Find(r, p); n != nil {
		return Ref{p, n.NodeID}
	}
	return Ref{Path: p}
}

// RefAsOf returns a reference for a record that stores only a path and was written at a log index.
// A node that was created after that index is not the one that the record means.
func RefAsOf(r kv.Reader, p path.Path, index uint64) Ref {
	if n := Find(r, p); n != nil && n.Created <= index {
		return Ref{p, n.NodeID}
	}
	return Ref{Path: p}
}

// Find returns the node under its current path, or nil if it was removed. Renames before format 3
// were not recorded, so they look like removals.
func (ref Ref) Find(r kv.Reader) *Node {
	if ref.NodeID == 0 {
		return nil
	}
	if n := Find(r, ref.Path); n != nil && n.NodeID == ref.NodeID {
		return n
	}
	if renamed, ok := renames.Get(r, nodeIDKey(ref.NodeID)); ok {
		return Find(r, renamed.path)
	}
	return nil
}

// Current returns the path that the node has now, or the stored path if it was removed. Use it to
// display a reference. Never check permissions on it: another node may have that path.
func (ref Ref) Current(r kv.Reader) path.Path {
	if n := ref.Find(r); n != nil {
		return n.Path
	}
	return ref.Path
}

// NearestAsOf returns the node at p or its nearest existing ancestor, like Nearest. It skips the nodes that were
// created or renamed after the log index, because they were not at their paths at that index.
func NearestAsOf(r kv.Reader, p path.Path, index uint64) *Node {
	n := Nearest(r, p)
	for n.Created > index || renamedAfter(r, n, index) {
		n = Nearest(r, n.Path.Parent())
	}
	return n
}

func renamedAfter(r kv.Reader, n *Node, index uint64) bool {
	if n.Kind == Account || n.Kind == Kept { // they cannot be renamed
		return false
	}
	record, _ := renames.Get(r, nodeIDKey(n.NodeID))
	return record.index > index
}

// MaxFormerPaths is how many different paths a node may have had before its current one.
const MaxFormerPaths = 100

// renamed records the current and former paths of a node that has been renamed. nodeID is the node's id.
type renamed struct {
	nodeID uint64
	path   path.Path
	former []path.Path
	// index is the log index of the last rename.
	index uint64
}

func (x *renamed) fields(f kv.Fields) kv.Fields {
	return f.Uint(&x.nodeID).Path(&x.path).Paths(&x.former, MaxFormerPaths).Uint(&x.index)
}

// nodeIDKey is a node id (Node.NodeID) that is used as the key of a table.
type nodeIDKey = kv.Uint64Key

var renames = kv.NewTable(&Schema, "tree/renamed", (*renamed).fields, func(x renamed) nodeIDKey { return nodeIDKey(x.nodeID) }, 0)

// Paths returns every path that the node has had, for searching an index that is keyed by path.
// Other nodes may have had these paths too, so compare NodeID in the records found.
func (ref Ref) Paths(r kv.Reader) []path.Path {
	if record, ok := renames.Get(r, nodeIDKey(ref.NodeID)); ok {
		return append([]path.Path{record.path}, record.former...)
	}
	return []path.Path{ref.Path}
}

// LastRenamed returns the log index at which the node was last renamed, or 0.
func (ref Ref) LastRenamed(r kv.Reader) uint64 {
	record, _ := renames.Get(r, nodeIDKey(ref.NodeID))
	return record.index
}

// renamedTo returns the record to store when n is renamed. The new path is left out of the former paths, so
// renaming a node back does not make that list longer.
func renamedTo(tx *command.Tx, n *Node, to path.Path) renamed {
	former := slices.DeleteFunc(Ref{n.Path, n.NodeID}.Paths(tx), func(p path.Path) bool { return p == to })
	return renamed{n.NodeID, to, former, tx.Index}
}

// CheckRemove asks every domain (a part of the state machine, such as the ledger) whether the node at p may be
// removed, and returns the first refusal.
func CheckRemove(tx *command.Tx, p path.Path) error {
	var err error
	runRemovalHooks(tx, func(h *command.Hooks) {
		if h.CheckRemove != nil && err == nil {
			err = h.CheckRemove(tx, p)
		}
	})
	return err
}

// runRemovalHooks calls run with the hooks of each domain.
func runRemovalHooks(tx *command.Tx, run func(*command.Hooks)) {
	asRemovalWork(tx, func() {
		for i := range tx.Hooks {
			run(&tx.Hooks[i])
		}
	})
}

// asRemovalWork calls do. If the caller is an operator, the work does not count against the command's budget,
// because the removal of one node cannot be split into smaller commands, however many records depend on the node.
func asRemovalWork(tx *command.Tx, do func()) {
	if tx.Caller.Operator {
		kv.MeterOf(tx).Uncounted(do)
		return
	}
	do()
}

// PrepareRename tells every domain that n is about to be renamed. Any of them may refuse.
func PrepareRename(tx *command.Tx, n *Node, to path.Path) error {
	if err := checkNotAlias(tx, to); err != nil {
		return err
	}
	if len(renamedTo(tx, n, to).former) > MaxFormerPaths {
		return fault.Exhausted.New("%s has been renamed too often: it has reached the limit of %d former paths, and can only be renamed to one of them",
			n.Path, MaxFormerPaths).With("path", string(n.Path))
	}
	for _, h := range tx.Hooks {
		if h.Rename == nil {
			continue
		}
		if err := h.Rename(tx, n.Path, to); err != nil {
			return err
		}
	}
	return nil
}
