package identity

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// ReplaceRootKey puts another root key in the place of the one there is, with all that
// is sealed sealed anew.
var ReplaceRootKey = command.Since(2, command.Essential(command.AuditedSince(4,
	command.Define(&Commands, "identity.replace_root_key", command.Internal, replaceRootKey), noteReplaceRootKey)))

func replaceRootKey(tx *command.Tx, req *statev1.ReplaceRootKeyRequest) (*statev1.ReplaceRootKeyResponse, error) {
	before, ok := CurrentRootKey(tx)
	if !ok || before.ID != req.Before {
		return nil, fault.Conflict.New("the root key is %q, not %q", before.ID, req.Before)
	}
	next := req.RootKey
	rootKeys.Delete(tx.Tx, kv.StringKey(before.ID))
	rootKeys.Put(tx.Tx, RootKey{ID: next.Id, KeyEncryptionKey: next.KeyEncryptionKey, Wrapped: next.Wrapped})
	keys := bySecretOwner(req.SigningKeys)
	for _, k := range slices.Collect(signingKeys.All(tx)) {
		sealed, ok := keys[k.ID]
		if !ok && !req.Forget {
			return nil, fault.Conflict.New("signing key %s was made meanwhile", k.ID)
		}
		k.Sealed, k.RootKey, k.Revoked = sealed, next.Id, k.Revoked || !ok
		signingKeys.Put(tx.Tx, k)
	}
	if removed := sealIssuers(tx, next.Id, bySecretOwner(req.Issuers)); len(removed) > 0 && !req.Forget {
		return nil, fault.Conflict.New("issuer %s was put meanwhile", removed[0])
	}
	if _, ok := CurrentSeed(tx); ok && len(req.Seed) == 0 && !req.GiveUpSeed {
		return nil, fault.Conflict.New("the seed was put meanwhile")
	}
	if seed, ok := CurrentSeed(tx); ok && len(req.Seed) == 0 && tx.Format >= 4 {
		putFormerSeed(tx, formerSeed{id: seed.ID, revoked: true})
	}
	sealSeed(tx, req.Seed, next.Id)
	return &statev1.ReplaceRootKeyResponse{}, nil
}

func bySecretOwner(secrets []*statev1.SealedSecret) map[string][]byte {
	sealed := make(map[string][]byte, len(secrets))
	for _, s := range secrets {
		sealed[s.Owner] = s.Sealed
	}
	return sealed
}

// sealIssuers gives the issuers with a secret under another root key the sealed secret
// of their name. An issuer without one is removed.
func sealIssuers(tx *command.Tx, root string, sealed map[string][]byte) (removed []string) {
	for _, i := range SealedIssuers(tx, root) {
		secret, ok := sealed[i.Name]
		if !ok {
			issuers.Delete(tx.Tx, kv.StringKey(i.Name))
			removed = append(removed, i.Name)
			continue
		}
		i.Keys, i.RootKey = secret, root
		issuers.Put(tx.Tx, i)
	}
	return removed
}

// SealedIssuers lists the issuers whose secret is sealed under another root key than
// that.
func SealedIssuers(r kv.Reader, root string) (all []Issuer) {
	for i := range issuers.All(r) {
		if i.RootKey != "" && i.RootKey != root {
			all = append(all, i)
		}
	}
	return all
}

// AllKeys lists the signing keys, those that have expired too.
func AllKeys(r kv.Reader) []SigningKey { return slices.Collect(signingKeys.All(r)) }

// Secrets are those of a state that is taken over, sealed under the root key of the cluster
// that takes it.
type Secrets struct {
	// Issuers are by name.
	Issuers map[string][]byte
	Seed    []byte
	// FileKeys are the keys of encrypted folders, by id.
	FileKeys map[uint64][]byte
}

// Inherit makes what proves callers, in a state that is taken over, that of the cluster
// that takes it: its root key and signing keys. What either had revoked stays revoked.
// What the keys of the state signed stays good if it was saved by the same cluster. The
// issuers whose secrets sealed does not have are removed. OnRestore does this below format 4.
func Inherit(tx *command.Tx, cluster kv.Reader, same bool, sealed Secrets) (removed []string) {
	root := inheritKeys(tx, cluster, same)
	inheritRevocations(tx, cluster)
	if seed, _ := CurrentSeed(tx); seed.RootKey != root {
		sealSeed(tx, sealed.Seed, root)
	}
	inheritAccessKeys(tx, cluster)
	inheritPasswords(tx, cluster)
	inheritDisabled(tx, cluster)
	inheritClients(tx, cluster, same)
	return sealIssuers(tx, root, sealed.Issuers)
}

// inheritKeys takes the cluster's root key and signing keys, and returns the id of the root key.
func inheritKeys(tx *command.Tx, cluster kv.Reader, same bool) string {
	root, _ := CurrentRootKey(cluster)
	for _, k := range slices.Collect(rootKeys.All(tx)) {
		rootKeys.Delete(tx.Tx, kv.StringKey(k.ID))
	}
	if root.ID != "" {
		rootKeys.Put(tx.Tx, root)
	}
	inheritSigningKeys(tx, cluster, same, root.ID)
	return root.ID
}

// inheritRevocations keeps the cluster's revocations of paths and of sessions.
func inheritRevocations(tx *command.Tx, cluster kv.Reader) {
	for p := range principals.All(cluster) {
		there := recordOf(tx, p.path)
		if p.epoch > there.epoch || p.revokedAt > there.revokedAt {
			principals.Put(tx.Tx, principal{p.path, max(p.epoch, there.epoch), max(p.revokedAt, there.revokedAt), there.vacatedAt})
			dropAccessKeys(tx, p.path, p.revokedAt)
		}
		endCredentialsOfPath(tx, p.path, p.vacatedAt)
	}
	for s := range sessions.All(cluster) {
		if there, _ := sessions.Get(tx, s.sessionKey); s.until > there.until {
			sessions.Put(tx.Tx, s)
		}
	}
}

func inheritSigningKeys(tx *command.Tx, cluster kv.Reader, same bool, root string) {
	for _, k := range AllKeys(tx) {
		switch {
		case !same:
			signingKeys.Delete(tx.Tx, kv.StringKey(k.ID))
		case k.RootKey != root: // it verifies, and nobody can sign with it
			k.Sealed, k.RootKey, k.Active = nil, "", 0
			signingKeys.Put(tx.Tx, k)
		}
	}
	for k := range signingKeys.All(cluster) {
		signingKeys.Put(tx.Tx, k)
	}
}
