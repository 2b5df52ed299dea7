package fsm

import (
	"acquired/fsm/bucket"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
)

// Inherit gives a state that no machine has open, that of a backup, what a cluster
// keeps when it takes the state over: its members and format, its keys, and what was
// revoked. same says whether the cluster saved the backup itself. sealed are the secrets of the
// backup; an issuer whose secret is missing is removed. The state is then one index further.
func Inherit(backup kv.Engine, cluster kv.Reader, same bool, sealed identity.Secrets) (removed []string) {
	store := kv.Open(backup, schemas()...)
	defer store.Retire()
	next := store.Begin()
	at := positionOf(next)
	at.index++
	at.time = max(at.time, positionOf(cluster).time) // log time never runs back
	tx := &command.Tx{Tx: next, Index: at.index, Time: at.time, Entry: new(command.Entry)}
	system.Inherit(tx, cluster)
	removed = identity.Inherit(tx, cluster, same, sealed)
	root, _ := identity.CurrentRootKey(tx)
	project.InheritCertificates(tx, cluster)
	ledger.InheritDocumentKeys(tx, cluster, root.ID)
	bucket.Inherit(tx, cluster, root.ID, sealed.FileKeys)
	next.Hash()
	positions.Put(next, at)
	next.Commit()
	return removed
}
