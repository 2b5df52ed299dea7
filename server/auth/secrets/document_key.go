package secrets

import (
	"crypto/rand"
	"fmt"

	"golang.org/x/mod/sumdb/note"

	"acquired/fsm/core/command"
	"acquired/fsm/ledger"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/seal"
)

const purposeDocumentKey = "document key"

// DocumentSigner returns the key that signs documents.
func (k *Keyring) DocumentSigner(v *command.ReadView) (note.Signer, error) {
	stored, ok := ledger.CurrentDocumentKey(v)
	if !ok || stored.Revoked {
		return nil, fault.Unserved(fault.Definite, "the cluster has no document signing key yet")
	}
	root, err := k.RootKey(v)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.documents != nil && k.documentKey == stored.Verifier {
		return k.documents, nil
	}
	private, err := root.Open(purposeDocumentKey, stored.Verifier, stored.Sealed)
	if err != nil {
		return nil, fmt.Errorf("open document key %s: %w", stored.Verifier, err)
	}
	signer, err := note.NewSigner(string(private))
	if err != nil {
		return nil, fmt.Errorf("document key %s: %w", stored.Verifier, err)
	}
	k.documents, k.documentKey = signer, stored.Verifier
	return signer, nil
}

// CanSeal returns an error if this node cannot encrypt secrets.
func (k *Keyring) CanSeal() error {
	v := k.store.View(command.Caller{})
	defer v.Close()
	_, err := k.RootKey(v)
	return err
}

// makeDocumentKey creates and proposes a new key for signing ledger documents.
func (k *Keyring) makeDocumentKey(root *seal.Root) error {
	private, verifier, err := note.GenerateKey(rand.Reader, k.config.Cluster)
	if err != nil {
		return err
	}
	sealed, err := root.Seal(purposeDocumentKey, verifier, []byte(private))
	if err != nil {
		return err
	}
	return k.store.ProposeSystem(ledger.PutDocumentKey.Name, &statev1.PutDocumentKeyRequest{
		Verifier: verifier, Sealed: sealed, RootKey: root.ID(),
	})
}
