package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// A loginEpoch counts how often all logins of a principal have ended without a full revocation: on request, or by a
// rename. Credentials name a path, so without this count they would work again after the principal was renamed back.
type loginEpoch struct{ nodeID, count uint64 }

func (c *loginEpoch) fields(f kv.Fields) kv.Fields { return f.Uint(&c.nodeID, &c.count) }

var loginEpochs = kv.NewTable(&Schema, "identity/renames", (*loginEpoch).fields,
	func(c loginEpoch) kv.Uint64Key { return kv.Uint64Key(c.nodeID) }, kv.Resident)

// endLogins invalidates the credentials that the cluster has signed for a principal. It reports whether p is one.
func endLogins(tx *command.Tx, p path.Path) bool {
	n := tree.Find(tx, p)
	if !IsPrincipal(n) {
		return false
	}
	c, _ := loginEpochs.Get(tx, kv.Uint64Key(n.NodeID))
	loginEpochs.Put(tx.Tx, loginEpoch{n.NodeID, c.count + 1})
	return true
}

func forgetLoginEpoch(tx *command.Tx, p path.Path) {
	if n := tree.Find(tx, p); IsPrincipal(n) {
		loginEpochs.Delete(tx.Tx, kv.Uint64Key(n.NodeID))
	}
}

// CredentialEpoch returns the epoch that a signed credential of the principal must carry. The high 32 bits are its
// loginEpoch, and the low 32 bits count its full revocations, so a change of either invalidates older
// credentials. In contrast, Subject.Epoch, which jobs and requests store, counts only full revocations. nodeID is the
// principal's node id, or 0 for an operator without a node.
func CredentialEpoch(r kv.Reader, p path.Path, nodeID uint64) uint64 {
	c, _ := loginEpochs.Get(r, kv.Uint64Key(nodeID))
	return c.count<<32 + recordOf(r, p).epoch
}
