// Package secrets creates, seals (encrypts) and opens (decrypts) the keys of the cluster.
//
// The key encryption key in each node's configuration protects the root key. The root key seals all other keys in the
// state, including the seed: a master secret from which access keys and many other secrets derive.
package secrets

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/note"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/seal"
	"acquired/server/auth/token"
	"acquired/server/store"
	"acquired/server/transport/limit"
)

// A signing key is first published, then signs for one rotation period, and then only verifies until the last
// credential that it signed has expired.
const (
	// keyPublished is how long a key is published before it starts to sign.
	keyPublished = time.Hour
	// keySlack is a generous allowance for clock skew between nodes.
	keySlack = 5 * time.Minute

	purposeSigningKey = "signing key"
	PurposeIssuer     = "issuer secret"
)

// Keyring decrypts the secrets in the state, and caches them in memory.
type Keyring struct {
	config Config
	store  *store.Store
	log    *slog.Logger

	// making serializes key generation, so that each key is created once.
	making limit.SlowLock

	mu      sync.Mutex
	root    *seal.Root
	signing map[string]token.SigningKey
	// documents signs ledger documents, or is nil until first used. documentKey is its verifier (public key).
	documents   note.Signer
	documentKey string
}

// Config configures a Keyring. The fields mean the same as in server.Config.
type Config struct {
	Cluster          string
	KeyEncryptionKey seal.KEK
	KeyRotation      time.Duration
}

// New returns the keyring of a node.
func New(config Config, s *store.Store, log *slog.Logger) *Keyring {
	return &Keyring{making: limit.NewSlowLock(), config: config, store: s, log: log}
}

// PublicationLead returns how long a signing key is published before it signs.
func (k *Keyring) PublicationLead() time.Duration { return min(keyPublished, k.config.KeyRotation/2) }

// RotationPeriod returns how long a signing key signs. Its successor starts no sooner, unless it is revoked.
func (k *Keyring) RotationPeriod() time.Duration { return k.config.KeyRotation }

// RootKey returns the root key of the state.
func (k *Keyring) RootKey(v *command.ReadView) (*seal.Root, error) {
	stored, ok := identity.CurrentRootKey(v)
	if !ok {
		return nil, fault.Unserved(fault.Definite, "the cluster has no root key yet")
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.root != nil && k.root.ID() == stored.ID {
		return k.root, nil
	}
	root, err := k.config.KeyEncryptionKey.Unwrap(k.config.Cluster, seal.Wrapped{RootID: stored.ID, KEKID: stored.KeyEncryptionKey, Bytes: stored.Wrapped})
	if err != nil {
		return nil, fault.Unserved(fault.Definite, "this node cannot decrypt the cluster's secrets: %v", err)
	}
	k.root, k.signing, k.documents = root, make(map[string]token.SigningKey), nil
	return root, nil
}

// Signer returns the key that signs now.
func (k *Keyring) Signer(v *command.ReadView, now time.Time) (token.SigningKey, identity.SigningKey, error) {
	stored, ok := identity.Signer(v, now.UnixNano())
	if !ok {
		return token.SigningKey{}, stored, fault.Unserved(fault.Definite, "the cluster has no signing key yet")
	}
	root, err := k.RootKey(v)
	if err != nil {
		return token.SigningKey{}, stored, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if key, ok := k.signing[stored.ID]; ok {
		return key, stored, nil
	}
	private, err := root.Open(purposeSigningKey, stored.ID, stored.Sealed)
	if err != nil {
		return token.SigningKey{}, stored, fmt.Errorf("open signing key %s: %w", stored.ID, err)
	}
	key := token.SigningKey{ID: stored.ID, Private: ed25519.NewKeyFromSeed(private)}
	clear(k.signing) // there is one signer at a time
	k.signing[stored.ID] = key
	return key, stored, nil
}

// MaintainKeys creates the root key, the next signing key and the document key as they become due, and logs any
// failure. Only the leader calls it.
func (k *Keyring) MaintainKeys(ctx context.Context) {
	if err := k.CreateMissingKeys(); err != nil && ctx.Err() == nil {
		k.log.LogAttrs(ctx, slog.LevelWarn, "keys were not made", slog.Any("error", err))
	}
}

// CreateMissingKeys is MaintainKeys, but returns the error.
func (k *Keyring) CreateMissingKeys() error {
	k.making.Lock()
	defer k.making.Unlock()
	if err := k.makeRootKey(); err != nil {
		return err
	}
	v := k.store.View(command.Caller{})
	defer v.Close()
	active, wanted := k.nextKey(identity.Keys(v), k.store.Clock().Now())
	forDocuments := ledger.DocumentKeyWanted(v)
	if !wanted && !forDocuments {
		return nil
	}
	root, err := k.RootKey(v)
	if err != nil {
		return err
	}
	if wanted {
		err = k.makeSigningKey(root, active)
	}
	if forDocuments {
		err = errors.Join(err, k.makeDocumentKey(root))
	}
	return err
}

// nextKey reports whether a new key is needed, and when it should start signing. There must always
// be a current key, and its successor shortly before it retires.
func (k *Keyring) nextKey(keys []identity.SigningKey, now time.Time) (active time.Time, wanted bool) {
	rotation := k.config.KeyRotation
	var newest time.Time
	signs := false
	for _, key := range keys {
		if key.Revoked {
			continue
		}
		from := time.Unix(0, key.Active)
		if from.After(newest) {
			newest = from
		}
		signs = signs || !now.Before(from) && now.Before(from.Add(rotation))
	}
	if !signs {
		return now, true
	}
	next := newest.Add(rotation)
	return next, !now.Before(next.Add(-k.PublicationLead()))
}

// makeRootKey makes the root key of a new cluster.
func (k *Keyring) makeRootKey() error {
	v := k.store.View(command.Caller{})
	defer v.Close()
	if _, ok := identity.CurrentRootKey(v); ok {
		return nil
	}
	root := seal.NewRoot(k.config.Cluster)
	wrapped := k.config.KeyEncryptionKey.Wrap(root)
	return k.store.ProposeSystem(identity.PutRootKey.Name, &statev1.PutRootKeyRequest{
		Id: wrapped.RootID, KeyEncryptionKey: wrapped.KEKID, Wrapped: wrapped.Bytes,
	})
}

func (k *Keyring) makeSigningKey(root *seal.Root, active time.Time) error {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	id := token.KeyID(public)
	sealed, err := root.Seal(purposeSigningKey, id, private.Seed())
	if err != nil {
		return err
	}
	expires := active.Add(k.config.KeyRotation + token.MaxLifetime + keySlack)
	return k.store.ProposeSystem(identity.PutSigningKey.Name, &statev1.PutSigningKeyRequest{
		Id: id, Public: public, Sealed: sealed, RootKey: root.ID(),
		ActiveUnixNanos: active.UnixNano(), ExpiresUnixNanos: expires.UnixNano(),
	})
}
