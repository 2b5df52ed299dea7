package token

import (
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"acquired/proto/fault"
)

// maxClockLead is how far the signing node's clock may be ahead of the verifying node's.
const maxClockLead = 5 * time.Second

// A Verifier verifies a cluster's own credentials and the tokens of external issuers, and caches the
// results. It is safe for concurrent use. Create it with [NewVerifier]: the zero value is not usable.
type Verifier struct {
	// name is the expected "iss" of the cluster's own credentials.
	name    string
	own     cache[verifiedToken]
	outside cache[verifiedOutsideToken]
}

// NewVerifier returns a verifier for the cluster with the given id, which must not be empty.
func NewVerifier(cluster string) (*Verifier, error) {
	if cluster == "" {
		return nil, errors.New("token verifier has no cluster id")
	}
	return &Verifier{name: Audience(cluster)}, nil
}

// A verifiedToken is a parsed credential, with the public key that verified its signature. It can be
// cached, but its times and its key must be checked on every use.
type verifiedToken struct {
	claims Claims
	// notBefore is the "nbf" claim, or zero if there is none.
	notBefore time.Time
	public    ed25519.PublicKey
}

// Verify checks a credential's signature and its validity at now, and returns a copy of its claims. keys
// looks up a trusted public key by id. Every error is a fault.Unauthenticated that gives the reason
// without quoting the token.
//
// A cached credential skips parsing and signature verification, but its times and key are checked again.
// On every use, the caller must check that the subject, epoch, session and actors are still valid, and
// that Claims.Delegated has the expected value.
func (v *Verifier) Verify(token string, now time.Time, keys func(id string) (ed25519.PublicKey, bool)) (Claims, error) {
	if err := checkLength(token); err != nil {
		return Claims{}, err
	}
	cacheKey := digest(sha256.Sum256([]byte(token)))
	verified, isCached := v.own.get(cacheKey)
	if !isCached || !verified.hasTrustedKey(keys) {
		var err error
		verified, err = v.verifyAndParse(token, keys)
		if err != nil {
			return Claims{}, err
		}
	}
	if err := verified.validAt(now); err != nil {
		return Claims{}, err
	}
	if !isCached {
		v.own.put(cacheKey, verified)
	}
	return verified.claims.clone(), nil
}

// hasTrustedKey reports whether the token's key id still resolves to the key that verified it.
func (c verifiedToken) hasTrustedKey(keys func(id string) (ed25519.PublicKey, bool)) bool {
	public, ok := keys(c.claims.KeyID)
	return ok && c.public.Equal(public)
}

// validAt returns an error if the token has expired, or is not valid yet.
func (c verifiedToken) validAt(now time.Time) error {
	switch {
	case !now.Before(c.claims.ExpiresAt):
		return fault.Unauthenticated.New("token expired at %s", c.claims.ExpiresAt.Format(time.RFC3339))
	case c.claims.IssuedAt.After(now.Add(maxClockLead)):
		return fault.Unauthenticated.New("token was issued at %s, which is in the future", c.claims.IssuedAt.Format(time.RFC3339))
	case now.Before(c.notBefore):
		return fault.Unauthenticated.New("token is not valid before %s", c.notBefore.Format(time.RFC3339))
	}
	return nil
}

// verifyAndParse runs every check that does not depend on the current time. It uses package jwt only for
// the signature, because that package's parser decodes claims before verifying them, ignores line breaks
// in base64, and accepts duplicate members.
func (v *Verifier) verifyAndParse(token string, keys func(id string) (ed25519.PublicKey, bool)) (verifiedToken, error) {
	parts, err := split(token)
	if err != nil {
		return verifiedToken{}, err
	}
	keyID, delegated, err := readHeader(parts.header)
	if err != nil {
		return verifiedToken{}, err
	}
	public, ok := keys(keyID)
	if !ok {
		return verifiedToken{}, fault.Unauthenticated.New("token is signed with an unknown or retired key")
	}
	if err := jwt.SigningMethodEdDSA.Verify(parts.signed, parts.signature, public); err != nil {
		return verifiedToken{}, fault.Unauthenticated.New("token signature does not match")
	}
	verified := verifiedToken{claims: Claims{KeyID: keyID, Delegated: delegated}, public: public}
	err = verified.parse(v.name, parts.payload)
	return verified, err
}

// readHeader validates a credential's header. It accepts only the members that Sign writes, so a token
// cannot supply its own verification key or require an extension.
func readHeader(header object) (keyID string, delegated bool, err error) {
	if algorithm, _ := header.text("alg"); algorithm != jwt.SigningMethodEdDSA.Alg() {
		return "", false, fault.Unauthenticated.New("token algorithm must be %s", jwt.SigningMethodEdDSA.Alg())
	}
	kind, _ := header.text("typ")
	if kind != identityType && kind != delegationType {
		return "", false, fault.Unauthenticated.New("token type must be %s or %s", identityType, delegationType)
	}
	if !header.hasOnly("alg", "typ", "kid") {
		return "", false, fault.Unauthenticated.New("token header may contain only alg, typ and kid")
	}
	keyID, _ = header.text("kid")
	if !isKeyID(keyID) {
		return "", false, fault.Unauthenticated.New("token key id is not a SHA-256 thumbprint in base64url")
	}
	return keyID, kind == delegationType, nil
}
