package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// renameCount records how often a principal has been renamed. nodeID is the principal's node id. Credentials name a
// path, so without this count they would work again after the principal was renamed back.
type renameCount struct{ nodeID, count uint64 }

func (c *renameCount) fields(f kv.Fields) kv.Fields { return f.Uint(&c.nodeID, &c.count) }

var renames = kv.NewTable(&Schema, "identity/renames", (*renameCount).fields,
	func(c renameCount) kv.Uint64Key { return kv.Uint64Key(c.nodeID) }, kv.Resident)

func countRename(tx *command.Tx, p path.Path) {
	if n := tree.Find(tx, p); IsPrincipal(n) {
		c, _ := renames.Get(tx, kv.Uint64Key(n.NodeID))
		renames.Put(tx.Tx, renameCount{n.NodeID, c.count + 1})
	}
}

func forgetRenames(tx *command.Tx, p path.Path) {
	if n := tree.Find(tx, p); IsPrincipal(n) {
		renames.Delete(tx.Tx, kv.Uint64Key(n.NodeID))
	}
}

// CredentialEpoch returns the epoch that a signed credential of the principal must carry. The high 32 bits count
// the principal's renames, and the low 32 bits count its revocations, so either event invalidates older
// credentials. In contrast, Subject.Epoch, which jobs and requests store, counts only revocations. nodeID is the
// principal's node id, or 0 for an operator without a node.
func CredentialEpoch(r kv.Reader, p path.Path, nodeID uint64) uint64 {
	c, _ := renames.Get(r, kv.Uint64Key(nodeID))
	return c.count<<32 + recordOf(r, p).epoch
}
