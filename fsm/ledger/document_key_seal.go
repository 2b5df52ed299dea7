package ledger

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// SealDocumentKey keeps the key that signs documents under another root key. Keys of
// before need no private part any more.
var SealDocumentKey = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "ledger.seal_document_key", command.Internal, sealDocumentKey))))

func sealDocumentKey(tx *command.Tx, req *statev1.SealDocumentKeyRequest) (*statev1.SealDocumentKeyResponse, error) {
	newest, ok := CurrentDocumentKey(tx)
	if root, _ := identity.CurrentRootKey(tx); root.ID != req.RootKey {
		return nil, fault.Conflict.New("the root key is %q, not %q", root.ID, req.RootKey)
	}
	if !ok || newest.Verifier != req.Verifier {
		return nil, fault.Conflict.New("document key %q signs, not %q", newest.Verifier, req.Verifier)
	}
	for _, k := range slices.Collect(documentKeys.All(tx)) {
		k.Sealed, k.RootKey = nil, ""
		if k.ID == newest.ID {
			k.Sealed, k.RootKey = req.Sealed, req.RootKey
		}
		documentKeys.Put(tx.Tx, k)
	}
	if len(req.Sealed) == 0 {
		rotations.Put(tx.Tx, tx.NewID())
	}
	return &statev1.SealDocumentKeyResponse{}, nil
}

// InheritDocumentKeys adds the keys of a cluster to those of a state that it takes over:
// documents of both are verified for ever, and the cluster signs with its own. If the
// newest is not sealed under the root key, another is wanted.
func InheritDocumentKeys(tx *command.Tx, cluster kv.Reader, root string) {
	there := Verifiers(tx)
	for k := range documentKeys.All(cluster) {
		if !slices.Contains(there, k.Verifier) {
			k.ID = tx.NewID()
			documentKeys.Put(tx.Tx, k)
		}
	}
	if newest, ok := CurrentDocumentKey(tx); ok && newest.RootKey != root {
		rotations.Put(tx.Tx, tx.NewID())
	}
}
