package ledger

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// The private keys that sign documents are stored encrypted ("sealed") with the cluster's root key. This
// file keeps signing possible after the root key changes or a backup is restored.

// SealDocumentKey stores the current signing key, re-encrypted with a new root key. It deletes the private
// parts of older keys, which no longer sign anything.
var SealDocumentKey = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "ledger.seal_document_key", command.Internal, sealDocumentKey))))

func sealDocumentKey(tx *command.Tx, req *statev1.SealDocumentKeyRequest) (*statev1.SealDocumentKeyResponse, error) {
	newest, ok := CurrentDocumentKey(tx)
	if root, _ := identity.CurrentRootKey(tx); root.ID != req.RootKey {
		return nil, fault.Conflict.New("the root key has changed: it is now %q, but the request expects %q", root.ID, req.RootKey)
	}
	if !ok || newest.Verifier != req.Verifier {
		return nil, fault.Conflict.New("the document key has changed: it is now %q, but the request expects %q", newest.Verifier, req.Verifier)
	}
	for _, k := range slices.Collect(documentKeys.All(tx)) {
		k.Sealed, k.RootKey = nil, ""
		if k.ID == newest.ID {
			k.Sealed, k.RootKey = req.Sealed, req.RootKey
		}
		documentKeys.Put(tx.Tx, k)
	}
	// A request without a private key abandons the current key, so ask the leader for a new one.
	if len(req.Sealed) == 0 {
		rotations.Put(tx.Tx, tx.NewID())
	}
	return &statev1.SealDocumentKeyResponse{}, nil
}

// InheritDocumentKeys copies the running cluster's signing keys into the state being restored from a
// backup, so that documents signed by either remain verifiable. Keys that the backup lacks are added as
// the newest, and so take over signing. If the newest key is not encrypted with the root key rootKeyID,
// it requests a rotation. A key that either state has revoked stays revoked.
func InheritDocumentKeys(tx *command.Tx, cluster kv.Reader, rootKeyID string) {
	restoredKeys := Verifiers(tx)
	var revoked []string
	for k := range documentKeys.All(cluster) {
		if !slices.Contains(restoredKeys, k.Verifier) {
			k.ID = tx.NewID()
			documentKeys.Put(tx.Tx, k)
		}
		if k.Revoked {
			revoked = append(revoked, k.Verifier)
		}
	}
	if len(revoked) > 0 {
		revokeDocumentKeys(tx, revoked)
	}
	if newest, ok := CurrentDocumentKey(tx); ok && newest.RootKey != rootKeyID {
		rotations.Put(tx.Tx, tx.NewID())
	}
}
