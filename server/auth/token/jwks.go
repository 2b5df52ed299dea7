package token

import (
	"crypto"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"
)

// KeyID returns the id of a signing key: its RFC 7638 thumbprint, as 43 characters of base64url. It
// returns "" if the key is malformed, or is a low-order point, for which anyone can forge signatures.
func KeyID(public ed25519.PublicKey) string {
	sum, err := thumbprint(public)
	if err != nil {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(sum)
}

// thumbprint returns a public key's SHA-256 thumbprint. It fails for a malformed or low-order Ed25519 key.
func thumbprint(public any) ([]byte, error) {
	key := jose.JSONWebKey{Key: public}
	return key.Thumbprint(crypto.SHA256)
}

// isKeyID reports whether id has the format that KeyID returns.
func isKeyID(id string) bool {
	data, ok := decode(id)
	return ok && len(data) == crypto.SHA256.Size()
}

// publishedKey returns a signing key in the form in which the cluster publishes it.
func publishedKey(public ed25519.PublicKey) jose.JSONWebKey {
	return jose.JSONWebKey{Key: public, KeyID: KeyID(public), Algorithm: jwt.SigningMethodEdDSA.Alg(), Use: "sig"}
}

// JWKS encodes a cluster's public keys, in the given order, as a JWK Set (RFC 7517). Other services use it
// to verify the cluster's credentials. It returns an error if [KeyID] rejects a key.
func JWKS(keys []ed25519.PublicKey) ([]byte, error) {
	set := jose.JSONWebKeySet{Keys: make([]jose.JSONWebKey, 0, len(keys))}
	for n, key := range keys {
		jwk := publishedKey(key)
		if jwk.KeyID == "" {
			return nil, fmt.Errorf("key %d is not a valid Ed25519 public key", n+1)
		}
		set.Keys = append(set.Keys, jwk)
	}
	encoded, err := json.Marshal(set)
	if err != nil {
		return nil, fmt.Errorf("encode key set: %w", err)
	}
	return encoded, nil
}
