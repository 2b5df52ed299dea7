package oauthapi

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// This file manages the RSA keys that sign ID tokens and the access tokens for gateways. Each of the cluster's signing
// keys gets its own ID token key, so both rotate together. The private keys are stored sealed (encrypted), and are
// created on first use.

const (
	rsaBits = 2048
	// keyOwner binds a sealed key to its use.
	keyOwner = "an ID token key"
	// maxKeySetAge is how long clients may cache the public keys, and so how long they may trust a revoked one.
	maxKeySetAge = 5 * time.Minute
)

// idTokenKeys caches the keys that sign ID tokens.
type idTokenKeys struct {
	// creating keeps concurrent requests from each generating a key.
	creating sync.Mutex

	mu sync.Mutex
	// opened holds the decrypted keys, indexed by their sealed bytes.
	opened map[string]*jose.JSONWebKey
}

// keySet holds the ID token keys of all signing keys that are not revoked.
type keySet struct {
	public []jose.JSONWebKey
	signer *jose.JSONWebKey
	// completeFor is how long only these keys will sign, unless one is revoked.
	completeFor time.Duration
	// missing lists the current and future signing keys that have no ID token key yet.
	missing []string
}

// currentKeys returns the ID token keys, after creating any that are missing. No keys are created while the cluster
// has no clients.
func (p *Provider) currentKeys(ctx context.Context) (set keySet, err error) {
	load := func(v *command.ReadView, now int64) (err error) {
		p.keys.mu.Lock()
		defer p.keys.mu.Unlock()
		set, err = p.openKeys(v, now)
		return err
	}
	if err := p.read(ctx, load); err != nil || len(set.missing) == 0 {
		return set, err
	}
	for _, id := range set.missing {
		if err := p.createKey(ctx, id); err != nil {
			return set, err
		}
	}
	err = p.read(ctx, load)
	return set, err
}

func (p *Provider) openKeys(v *command.ReadView, now int64) (keySet, error) {
	set, opened := keySet{public: []jose.JSONWebKey{}}, make(map[string]*jose.JSONWebKey)
	signer, _ := identity.Signer(v, now)
	for _, k := range identity.Keys(v) {
		if k.Revoked {
			continue
		}
		sealed, exists := identity.IDTokenKey(v, k.ID)
		if !exists {
			if k.Active >= signer.Active && identity.HasClients(v) {
				set.missing = append(set.missing, k.ID)
			}
			continue
		}
		key := p.keys.opened[string(sealed)]
		if key == nil {
			var err error
			if key, err = p.openKey(v, sealed); err != nil {
				return set, err
			}
		}
		opened[string(sealed)], set.public = key, append(set.public, key.Public())
		if k.ID == signer.ID {
			set.signer = key
		}
		untilSuccessor := time.Duration(k.Active-now) + p.keyring.RotationPeriod()
		set.completeFor = max(set.completeFor, untilSuccessor)
	}
	p.keys.opened = opened
	return set, nil
}

func (p *Provider) openKey(v *command.ReadView, sealed []byte) (*jose.JSONWebKey, error) {
	der, err := p.keyring.OpenCredential(v, idTokenSigners, keyOwner, sealed)
	if err != nil {
		return nil, err
	}
	private, err := x509.ParsePKCS1PrivateKey(der)
	if err != nil {
		return nil, err
	}
	key := &jose.JSONWebKey{Key: private, Algorithm: string(jose.RS256), Use: "sig"}
	thumbprint, err := key.Thumbprint(crypto.SHA256)
	key.KeyID = base64.RawURLEncoding.EncodeToString(thumbprint)
	return key, err
}

// createKey generates and proposes the ID token key for a signing key. If several nodes do so, the first key is kept.
func (p *Provider) createKey(ctx context.Context, signingKey string) error {
	p.keys.creating.Lock()
	defer p.keys.creating.Unlock()
	var req *statev1.PutIDTokenKeyRequest
	err := p.read(ctx, func(v *command.ReadView, _ int64) error {
		if _, exists := identity.IDTokenKey(v, signingKey); exists {
			return nil
		}
		private, err := rsa.GenerateKey(rand.Reader, rsaBits)
		if err != nil {
			return err
		}
		seed, _ := identity.CurrentSeed(v)
		req = &statev1.PutIDTokenKeyRequest{SigningKey: signingKey, Seed: seed.ID}
		req.Sealed, err = p.keyring.SealCredential(v, idTokenSigners, keyOwner, x509.MarshalPKCS1PrivateKey(private))
		return err
	})
	if err != nil || req == nil {
		return err
	}
	return p.server.ForwardSystem(ctx, identity.PutIDTokenKey.Name, req)
}

// jwks publishes the keys. A cached copy expires before a key that it lacks begins to sign, even if the leader is
// late in creating that key.
func (p *Provider) jwks(w http.ResponseWriter, r *http.Request) {
	p.endpoint(func(r *http.Request) (object, error) {
		set, err := p.currentKeys(r.Context())
		if err != nil {
			return nil, err
		}
		maxAge := min(maxKeySetAge, set.completeFor) / time.Second
		isComplete := set.signer != nil && len(set.missing) == 0
		if isComplete && maxAge > 0 {
			w.Header().Set("Cache-Control", fmt.Sprintf("public, max-age=%d", int(maxAge)))
		}
		return object{"keys": set.public}, nil
	}).ServeHTTP(w, r)
}

// publicKeys returns the keys that verify the provider's tokens in the view.
func (p *Provider) publicKeys(v *command.ReadView, now int64) (jose.JSONWebKeySet, error) {
	p.keys.mu.Lock()
	defer p.keys.mu.Unlock()
	set, err := p.openKeys(v, now)
	return jose.JSONWebKeySet{Keys: set.public}, err
}

// signingKey returns the key that signs ID tokens now.
func (p *Provider) signingKey(ctx context.Context) (*jose.JSONWebKey, error) {
	set, err := p.currentKeys(ctx)
	if err == nil && set.signer == nil {
		err = fault.Unserved(fault.Definite, "the cluster has no signing key yet")
	}
	return set.signer, err
}

// The "typ" headers of the tokens that these keys sign.
const (
	typeIDToken      jose.ContentType = "JWT"
	typeGatewayToken jose.ContentType = "at+jwt"
)

func signToken(key *jose.JSONWebKey, kind jose.ContentType, claims object) (string, error) {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, new(jose.SignerOptions).WithType(kind))
	if err != nil {
		return "", err
	}
	payload, err := json.Marshal(claims)
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return "", err
	}
	return signed.CompactSerialize()
}
