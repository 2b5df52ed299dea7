package secrets

import (
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/seal"
	"acquired/server/store"
)

// ReplaceRootKey creates a new root key and re-encrypts all sealed secrets with it. It uses a single log entry, so
// that no state has secrets under two root keys. by is the principal for the audit log. forget drops the secrets that
// cannot be decrypted. endAccessKeys discards the seed, which revokes every secret that derives from it.
func (k *Keyring) ReplaceRootKey(by path.Path, forget, endAccessKeys bool) (*pb.ReplaceRootKeyResponse, error) {
	k.making.Lock()
	defer k.making.Unlock()
	if !k.store.HasAppliedTerm() {
		return nil, fault.Unserved(fault.Definite, "the leader does not have the newest state yet")
	}
	v := k.store.View(command.Caller{})
	defer v.Close()
	commands, res, err := k.planRootKey(v, by, forget, endAccessKeys)
	if err != nil {
		return nil, err
	}
	results, err := k.store.Propose(&statev1.Entry{Commands: commands})
	if err != nil {
		return nil, err
	}
	for _, result := range results {
		if result.Err != nil {
			return nil, result.Err
		}
		res.Index = result.Index
	}
	return res, nil
}

// PreviewRootKey lists what ReplaceRootKey would revoke in a state.
func (k *Keyring) PreviewRootKey(v *command.ReadView, forget, endAccessKeys bool) ([]*pb.RevokedSecrets, error) {
	_, res, err := k.planRootKey(v, "", forget, endAccessKeys)
	return res.GetRevoked(), err
}

// planRootKey returns the commands that replace the root key, and the response if they succeed.
func (k *Keyring) planRootKey(v *command.ReadView, by path.Path, forget, endAccessKeys bool) ([]*statev1.Command, *pb.ReplaceRootKeyResponse, error) {
	before, err := k.RootKey(v)
	stored, ok := identity.CurrentRootKey(v)
	if err != nil && !(ok && forget) {
		return nil, nil, err
	}
	next := resealing{before: before, next: seal.NewRoot(k.config.Cluster), forget: forget}
	wrapped := k.config.KeyEncryptionKey.Wrap(next.next)
	secrets := &statev1.ReplaceRootKeyRequest{
		RootKey: &statev1.PutRootKeyRequest{Id: wrapped.RootID, KeyEncryptionKey: wrapped.KEKID, Wrapped: wrapped.Bytes},
		Before:  stored.ID, Forget: forget,
	}
	if system.CurrentFormat(v) >= 4 {
		secrets.By = string(by)
	}
	for _, key := range identity.AllKeys(v) {
		// A key that will never sign again keeps no secret. That includes a key from a rebuilt cluster's backup,
		// which has no secret and only verifies.
		if key.Revoked || key.Expires <= v.Time || len(key.Sealed) == 0 {
			secrets.SigningKeys = append(secrets.SigningKeys, &statev1.SealedSecret{Owner: key.ID})
			continue
		}
		secrets.SigningKeys = next.add(secrets.SigningKeys, purposeSigningKey, key.ID, key.Sealed)
	}
	res := &pb.ReplaceRootKeyResponse{RootKey: wrapped.RootID, SealingKey: wrapped.KEKID}
	for _, i := range identity.SealedIssuers(v, "") {
		count := len(secrets.Issuers)
		secrets.Issuers = next.add(secrets.Issuers, PurposeIssuer, i.Name, i.Keys)
		if len(secrets.Issuers) == count {
			res.RemovedIssuers = append(res.RemovedIssuers, i.Name)
		}
	}
	seed, hasSeed := identity.CurrentSeed(v)
	if hasSeed && !endAccessKeys {
		secrets.Seed = next.one(purposeSeed, seedOwner(seed), seed.Sealed)
	}
	secrets.GiveUpSeed = len(secrets.Seed) == 0 && (endAccessKeys || forget)
	if secrets.GiveUpSeed && (endAccessKeys || hasSeed) {
		res.Revoked = revokedWithSeed(v)
	}
	noteLost(res, "signing keys", len(identity.AllKeys(v))-len(secrets.SigningKeys), "all users log in again")
	noteLost(res, "external issuers", len(res.RemovedIssuers), "add each again: acquired identity issuer put")
	commands := []*statev1.Command{store.SystemCommand(identity.ReplaceRootKey.Name, secrets)}
	if key, ok := ledger.CurrentDocumentKey(v); ok {
		document := &statev1.SealDocumentKeyRequest{Verifier: key.Verifier, RootKey: wrapped.RootID}
		document.Sealed = next.one(purposeDocumentKey, key.Verifier, key.Sealed)
		if document.Sealed == nil {
			noteLost(res, "document key", 1, "give verifiers the new one: acquired ledger document keys")
		}
		commands = append(commands, store.SystemCommand(ledger.SealDocumentKey.Name, document))
	}
	if keys := bucket.FileKeys(v); len(keys) > 0 {
		resealed := &statev1.ResealFileKeysRequest{Keys: next.fileKeys(keys), RootKey: wrapped.RootID}
		noteLost(res, "keys of encrypted folders", len(keys)-len(resealed.Keys), "their files cannot be read any more")
		commands = append(commands, store.SystemCommand(bucket.ResealKeys.Name, resealed))
	}
	if next.err != nil {
		return nil, nil, next.err
	}
	return commands, res, nil
}

// noteLost adds secrets that could not be decrypted to the response, if there are any.
func noteLost(res *pb.ReplaceRootKeyResponse, kind string, count int, remedy string) {
	if count > 0 {
		res.Revoked = append(res.Revoked, &pb.RevokedSecrets{Kind: kind, Count: new(uint64(count)), Remedy: remedy})
	}
}

// resealing decrypts secrets with the root key before, and encrypts them with the root key next.
type resealing struct {
	// before is nil if the old root key is lost.
	before, next *seal.Root
	// With forget, a secret that cannot be decrypted is dropped. Otherwise err describes the first such secret.
	forget bool
	err    error
}

// one returns a single re-encrypted secret, or nil if it cannot be re-encrypted.
func (r *resealing) one(purpose, owner string, sealed []byte) []byte {
	for _, s := range r.add(nil, purpose, owner, sealed) {
		return s.Sealed
	}
	return nil
}

// add re-encrypts a secret, and appends it to secrets if that succeeds.
func (r *resealing) add(secrets []*statev1.SealedSecret, purpose, owner string, sealed []byte) []*statev1.SealedSecret {
	if r.err != nil {
		return secrets
	}
	opened, err := []byte(nil), error(seal.ErrOpen)
	if r.before != nil {
		opened, err = r.before.Open(purpose, owner, sealed)
	}
	if err == nil {
		sealed, err = r.next.Seal(purpose, owner, opened)
	}
	switch {
	case err == nil:
		return append(secrets, &statev1.SealedSecret{Owner: owner, Sealed: sealed})
	case !r.forget:
		r.err = fault.Conflict.New("cannot re-encrypt the secret (%s %s): %v", purpose, owner, err)
	}
	return secrets
}
