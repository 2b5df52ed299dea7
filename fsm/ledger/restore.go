package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
)

var chequeKind = command.AccessKind{Name: "open cheques", List: "ledger documents ACCOUNT", Revoke: "ledger cheque cancel CHEQUE"}

// OnRestore keeps the cluster's document keys beside those of the backup, and signs with no key that
// was rotated. The books are those of the backup, so it reports the cheques that can be cashed again.
func OnRestore(tx *command.Tx, r *command.Restore) {
	root, _ := identity.CurrentRootKey(r.Cluster)
	InheritDocumentKeys(tx, r.Cluster, root.ID)
	if tx.Format < 4 {
		return
	}
	current, hasKey := CurrentDocumentKey(r.Cluster)
	restored, _ := CurrentDocumentKey(tx)
	if hasKey && (DocumentKeyWanted(r.Cluster) || restored.Verifier != current.Verifier) {
		rotations.Put(tx.Tx, tx.NewID())
	}
	for saved := range cheques.All(r.Backup) {
		if saved.state(tx.Time) != openState {
			continue
		}
		if there, _ := cheques.Get(r.Cluster, kv.StringKey(saved.name)); r.Record.Rebuild || there.version != saved.version {
			r.Report.CameBack.Add(chequeKind)
		}
	}
}
