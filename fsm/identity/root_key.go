package identity

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// ReplaceRootKey rotates the root key. The request carries the signing keys, the issuers' secrets and the
// seed, which a node has already sealed (encrypted) with the new key.
//
// A stored secret that the request lacks is a conflict, because it may have been added in the meantime. With
// Forget, such signing keys are revoked and such issuers removed instead. With GiveUpSeed, such a seed is
// discarded.
var ReplaceRootKey = command.Since(2, command.Essential(command.AuditedSince(4,
	command.Define(&Commands, "identity.replace_root_key", command.Internal, replaceRootKey), noteReplaceRootKey)))

func replaceRootKey(tx *command.Tx, req *statev1.ReplaceRootKeyRequest) (*statev1.ReplaceRootKeyResponse, error) {
	before, ok := CurrentRootKey(tx)
	if !ok || before.ID != req.Before {
		return nil, fault.Conflict.New("the root key was replaced in the meantime: it is now %q, but the request expects %q", before.ID, req.Before)
	}
	next := req.RootKey
	rootKeys.Delete(tx.Tx, kv.StringKey(before.ID))
	rootKeys.Put(tx.Tx, RootKey{ID: next.Id, KeyEncryptionKey: next.KeyEncryptionKey, Wrapped: next.Wrapped})

	resealedKeys := bySecretOwner(req.SigningKeys)
	for _, k := range slices.Collect(signingKeys.All(tx)) {
		sealed, isResealed := resealedKeys[k.ID]
		if !isResealed && !req.Forget {
			return nil, fault.Conflict.New("signing key %s was created while the root key was being replaced: retry", k.ID)
		}
		k.Sealed = sealed
		k.RootKey = next.Id
		k.Revoked = k.Revoked || !isResealed
		signingKeys.Put(tx.Tx, k)
	}

	removed := sealIssuers(tx, next.Id, bySecretOwner(req.Issuers))
	if len(removed) > 0 && !req.Forget {
		return nil, fault.Conflict.New("issuer %s was added or changed while the root key was being replaced: retry", removed[0])
	}

	omitsSeed := len(req.Seed) == 0
	if _, ok := CurrentSeed(tx); ok && omitsSeed && !req.GiveUpSeed {
		return nil, fault.Conflict.New("the cluster's secret seed was created while the root key was being replaced: retry")
	}
	if seed, ok := CurrentSeed(tx); ok && omitsSeed && tx.Format >= 4 {
		putFormerSeed(tx, formerSeed{id: seed.ID, revoked: true})
	}
	sealSeed(tx, req.Seed, next.Id)
	return &statev1.ReplaceRootKeyResponse{}, nil
}

// bySecretOwner indexes sealed secrets by the id of their signing key, or the name of their issuer.
func bySecretOwner(secrets []*statev1.SealedSecret) map[string][]byte {
	sealed := make(map[string][]byte, len(secrets))
	for _, s := range secrets {
		sealed[s.Owner] = s.Sealed
	}
	return sealed
}

// sealIssuers moves the issuers' secrets to the given root key. sealed holds the re-encrypted secrets by
// issuer name. An issuer that needs one but has none there is deleted, and its name is returned.
func sealIssuers(tx *command.Tx, root string, sealed map[string][]byte) (removed []string) {
	for _, i := range SealedIssuers(tx, root) {
		secret, ok := sealed[i.Name]
		if !ok {
			issuers.Delete(tx.Tx, kv.StringKey(i.Name))
			removed = append(removed, i.Name)
			continue
		}
		i.Keys = secret
		i.RootKey = root
		issuers.Put(tx.Tx, i)
	}
	return removed
}

// SealedIssuers returns the issuers whose secret is sealed with a root key other than root. If root is
// empty, it returns every issuer that has a secret.
func SealedIssuers(r kv.Reader, root string) (all []Issuer) {
	for i := range issuers.All(r) {
		if i.RootKey != "" && i.RootKey != root {
			all = append(all, i)
		}
	}
	return all
}

// AllKeys returns all stored signing keys, including expired and revoked ones.
func AllKeys(r kv.Reader) []SigningKey { return slices.Collect(signingKeys.All(r)) }

// Secrets holds the secrets of a backup that is being restored, re-encrypted with the running cluster's
// root key.
type Secrets struct {
	// Issuers holds the shared secrets of external issuers, by name.
	Issuers map[string][]byte
	Seed    []byte
	// FileKeys are the keys of encrypted folders, by id.
	FileKeys map[uint64][]byte
}

// Inherit merges the running cluster's keys and revocations into a backup (tx) that is being restored.
// OnRestore uses it below format 4.
//
// The restored state gets the cluster's root key and signing keys, and anything that either side has revoked
// stays revoked. Tokens signed with the backup's keys remain valid only if isSameCluster is set, which means
// that a cluster of the same name saved the backup. Inherit removes the issuers whose secrets could not be
// re-encrypted, and returns their names.
func Inherit(tx *command.Tx, cluster kv.Reader, isSameCluster bool, sealed Secrets) (removed []string) {
	root := inheritKeys(tx, cluster, isSameCluster)
	inheritRevocations(tx, cluster)
	if seed, _ := CurrentSeed(tx); seed.RootKey != root {
		sealSeed(tx, sealed.Seed, root)
	}
	inheritAccessKeys(tx, cluster)
	inheritPasswords(tx, cluster)
	inheritDisabled(tx, cluster)
	inheritClients(tx, cluster, isSameCluster)
	return sealIssuers(tx, root, sealed.Issuers)
}

// inheritKeys copies the running cluster's root key and signing keys into the restored state. It returns
// the root key's id.
func inheritKeys(tx *command.Tx, cluster kv.Reader, isSameCluster bool) string {
	root, _ := CurrentRootKey(cluster)
	for _, k := range slices.Collect(rootKeys.All(tx)) {
		rootKeys.Delete(tx.Tx, kv.StringKey(k.ID))
	}
	if root.ID != "" {
		rootKeys.Put(tx.Tx, root)
	}
	inheritSigningKeys(tx, cluster, isSameCluster, root.ID)
	return root.ID
}

// inheritRevocations merges the running cluster's revocations of paths and sessions into the restored state (tx).
// If both states have a revocation for the same path or session, the later revocation wins.
func inheritRevocations(tx *command.Tx, cluster kv.Reader) {
	for current := range revocationRecords.All(cluster) {
		saved := recordOf(tx, current.path)
		if current.epoch > saved.epoch || current.revokedAt > saved.revokedAt {
			revocationRecords.Put(tx.Tx, revocationRecord{
				path:      current.path,
				epoch:     max(current.epoch, saved.epoch),
				revokedAt: max(current.revokedAt, saved.revokedAt),
				vacatedAt: saved.vacatedAt,
			})
			dropAccessKeys(tx, current.path, current.revokedAt)
		}
		endCredentialsOfPath(tx, current.path, current.vacatedAt)
	}
	for s := range revokedSessions.All(cluster) {
		saved, _ := revokedSessions.Get(tx, s.sessionKey)
		if s.until > saved.until {
			revokedSessions.Put(tx.Tx, s)
		}
	}
}

// inheritSigningKeys adds the running cluster's signing keys to the restored state. It keeps the backup's
// own keys only if the backup is of the same cluster.
func inheritSigningKeys(tx *command.Tx, cluster kv.Reader, isSameCluster bool, root string) {
	for _, k := range AllKeys(tx) {
		switch {
		case !isSameCluster:
			signingKeys.Delete(tx.Tx, kv.StringKey(k.ID))
		case k.RootKey != root:
			// The private key can no longer be decrypted. Keep the public key, to verify existing tokens.
			k.Sealed = nil
			k.RootKey = ""
			k.Active = 0
			signingKeys.Put(tx.Tx, k)
		}
	}
	for k := range signingKeys.All(cluster) {
		signingKeys.Put(tx.Tx, k)
	}
}
