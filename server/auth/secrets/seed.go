package secrets

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

const (
	purposeSeed = "seed"
	seedBytes   = 32
	// accessSecretBytes gives 40 characters in base64.
	accessSecretBytes = 30
)

// seedOwner is the owner name under which the seed is sealed.
func seedOwner(s identity.Seed) string { return strconv.FormatUint(s.ID, 16) }

// Derive returns a secret that depends only on the purpose and on the seed, the cluster's master secret. The SeedUse
// does not affect the result. It forces the caller to declare which secrets a new seed would revoke.
func (k *Keyring) Derive(v *command.ReadView, _ *SeedUse, purpose string, length int) ([]byte, error) {
	stored, ok := identity.CurrentSeed(v)
	if !ok {
		return nil, fault.Unserved(fault.Definite, "the cluster has not generated its secret seed yet")
	}
	root, err := k.RootKey(v)
	if err != nil {
		return nil, err
	}
	seed, err := root.Open(purposeSeed, seedOwner(stored), stored.Sealed)
	if err != nil {
		return nil, fmt.Errorf("cannot open the seed: %w", err)
	}
	return hkdf.Key(sha256.New, seed, nil, purpose, length)
}

var accessKeys = DefineSeedUse("access keys", "users create new ones: acquired identity access-key create", identity.CountAccessKeys)

// AccessSecret derives the secret of an access key. It does not check that the key exists.
func (k *Keyring) AccessSecret(v *command.ReadView, id string) (string, error) {
	secret, err := k.Derive(v, accessKeys, "acquired access key v1 "+id, accessSecretBytes)
	return base64.RawURLEncoding.EncodeToString(secret), err
}

// EnsureSeed creates the cluster's seed if there is none. Only the leader can create it.
func (k *Keyring) EnsureSeed() error {
	k.making.Lock()
	defer k.making.Unlock()
	v := k.store.View(command.Caller{})
	defer v.Close()
	if _, ok := identity.CurrentSeed(v); ok {
		return nil
	}
	root, err := k.RootKey(v)
	if err != nil {
		return err
	}
	random := make([]byte, 8+seedBytes)
	_, _ = rand.Read(random) // ends the process rather than fail
	s := identity.Seed{ID: binary.BigEndian.Uint64(random)}
	if s.Sealed, err = root.Seal(purposeSeed, seedOwner(s), random[8:]); err != nil {
		return err
	}
	return k.store.ProposeSystem(identity.PutSeed.Name, &statev1.PutSeedRequest{Id: s.ID, Sealed: s.Sealed, RootKey: root.ID()})
}
