package identity

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// renameCount is how often a principal was renamed. Credentials name a path, so without it they
// would work again when their principal is renamed back.
type renameCount struct{ born, count uint64 }

func (c *renameCount) fields(f kv.Fields) kv.Fields { return f.Uint(&c.born, &c.count) }

var renames = kv.NewTable(&Schema, "identity/renames", (*renameCount).fields,
	func(c renameCount) kv.Uint64Key { return kv.Uint64Key(c.born) }, kv.Resident)

func countRename(tx *command.Tx, p path.Path) {
	if n := tree.Find(tx, p); IsPrincipal(n) {
		c, _ := renames.Get(tx, kv.Uint64Key(n.Born))
		renames.Put(tx.Tx, renameCount{n.Born, c.count + 1})
	}
}

func forgetRenames(tx *command.Tx, p path.Path) {
	if n := tree.Find(tx, p); IsPrincipal(n) {
		renames.Delete(tx.Tx, kv.Uint64Key(n.Born))
	}
}

// CredentialEpoch returns the epoch that a signed credential of the principal must carry. It grows
// when the principal is revoked or renamed. Subject.Epoch, which jobs and requests store, grows only
// when it is revoked. An operator without a node has born 0.
func CredentialEpoch(r kv.Reader, p path.Path, born uint64) uint64 {
	c, _ := renames.Get(r, kv.Uint64Key(born))
	return c.count<<32 + recordOf(r, p).epoch
}
