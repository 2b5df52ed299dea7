package secrets

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"acquired/fsm"
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/proto/fault"
	"acquired/server/auth/seal"
	"acquired/server/store/engine"
	"acquired/server/transport/call"
)

// RestoreOptions say what to do with the secrets of a backup that is restored.
type RestoreOptions struct {
	// SealingKey opens the root key of the backup, if the sealing key of this node does not.
	SealingKey seal.KEK
	// ForgetSecrets removes the issuers and access keys whose secrets cannot be opened.
	ForgetSecrets bool
	// ForgetRevocations accepts a backup whose later revocations were dropped by an earlier restore.
	ForgetRevocations bool
	// SavedAt and Members are passed on to fsm.Restore.
	SavedAt, Members []string
}

// Inherit turns the state of a backup, saved by the named cluster, into a state of this cluster: it
// gets this cluster's members and keys, and its secrets are resealed. Call MaintainKeys first: a cluster
// that was only just formed may have no keys yet.
func (k *Keyring) Inherit(ctx context.Context, backup *engine.Pebble, savedBy string, now time.Time, options RestoreOptions) (restored fsm.Restored, err error) {
	cluster := k.store.View(command.Caller{})
	defer cluster.Close()
	sealed, err := k.sealSecrets(backup, cluster, savedBy, options)
	if err != nil {
		return restored, err
	}
	caller := call.Of(ctx).Caller
	restored, err = fsm.Restore(backup, cluster.View, fsm.RestoreOptions{
		By: caller, Now: now.UnixNano(), SameName: savedBy == k.config.Cluster, Resealed: command.Resealed(sealed), SavedAt: options.SavedAt,
		Entropy: []byte(rand.Text()), KeepRevocations: !options.ForgetRevocations, Members: options.Members,
	})
	if err != nil {
		return restored, err
	}
	m := fsm.New(backup)
	defer m.Close()
	return restored, callerStays(m, caller)
}

// callerStays rejects a restored state that would lock out the operator who is restoring it. The cluster that saved
// the backup may have revoked the operator's name.
func callerStays(m *fsm.Machine, caller command.Caller) error {
	v := m.View(caller)
	defer v.Close()
	if !caller.Operator {
		return nil
	}
	if err := identity.CheckCredential(v, &caller, v.Time); err != nil {
		return fault.Conflict.New("restoring this snapshot would invalidate the certificate of %s that you are using (%v): "+
			"restore it with a newer certificate", caller.Principal, err)
	}
	return nil
}

// sealSecrets returns the secrets of the backup, re-encrypted with this cluster's root key.
func (k *Keyring) sealSecrets(e *engine.Pebble, cluster *command.ReadView, savedBy string, options RestoreOptions) (sealed identity.Secrets, err error) {
	m := fsm.New(e)
	defer m.Close()
	v := m.View(command.Caller{})
	defer v.Close()
	own, _ := identity.CurrentRootKey(cluster)
	issuers := identity.SealedIssuers(v, own.ID)
	seed, seeded := identity.CurrentSeed(v)
	fileKeys := slices.DeleteFunc(bucket.FileKeys(v), func(key bucket.FileKey) bool { return key.RootKey == own.ID })
	if seeded = seeded && seed.RootKey != own.ID; len(issuers)+len(fileKeys) == 0 && !seeded {
		return sealed, nil
	}
	next, err := k.RootKey(cluster)
	if err != nil {
		return sealed, err
	}
	stored, _ := identity.CurrentRootKey(v)
	before := k.unwrapBackupKey(stored, savedBy, options.SealingKey)
	again := resealing{before: before, next: next, forget: true}
	var lost []string
	sealed.Issuers = make(map[string][]byte)
	for _, i := range issuers {
		if secret := again.one(PurposeIssuer, i.Name, i.Keys); secret != nil {
			sealed.Issuers[i.Name] = secret
			continue
		}
		lost = append(lost, "issuer "+i.Name)
	}
	if seeded {
		if sealed.Seed = again.one(purposeSeed, seedOwner(seed), seed.Sealed); sealed.Seed == nil {
			lost = append(lost, "all access keys")
		}
	}
	sealed.FileKeys = make(map[uint64][]byte)
	for _, key := range again.fileKeys(fileKeys) {
		sealed.FileKeys[key.Id] = key.Sealed
	}
	if len(sealed.FileKeys) < len(fileKeys) {
		lost = append(lost, "the keys of encrypted folders")
	}
	if len(lost) > 0 && !options.ForgetSecrets {
		return sealed, fault.Conflict.New("secrets in the snapshot (%s) require sealing key %s, which this node does not have: "+
			"pass its file with --sealing-key, or drop the secrets with --forget-secrets", strings.Join(lost, ", "), stored.KeyEncryptionKey)
	}
	return sealed, nil
}

// unwrapBackupKey returns the root key of the backup, or nil if neither available sealing key decrypts it.
func (k *Keyring) unwrapBackupKey(stored identity.RootKey, savedBy string, supplied seal.KEK) *seal.Root {
	wrapped := seal.Wrapped{RootID: stored.ID, KEKID: stored.KeyEncryptionKey, Bytes: stored.Wrapped}
	for _, kek := range []seal.KEK{supplied, k.config.KeyEncryptionKey} {
		if kek.IsZero() {
			continue
		}
		if root, err := kek.Unwrap(savedBy, wrapped); err == nil {
			return root
		}
	}
	return nil
}
