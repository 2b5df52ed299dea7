package token

import (
	"crypto/sha256"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"acquired/proto/fault"
)

// Limits on the tokens of external issuers.
const (
	// MaxOutsideLifetime is the maximum time from issue to expiry. For a token without "iat", it is
	// measured from now.
	MaxOutsideLifetime = 24 * time.Hour
	// MaxScopes is the maximum number of scopes in a token.
	MaxScopes = 64
	// maxName is the maximum length of a subject, id or scope, in bytes.
	maxName = 255
	// maxSkew is how far an issuer's clock may be ahead of this node's.
	maxSkew = time.Minute
)

// Outside describes a trusted external issuer, such as a CI system. Issuer, Audience and Keys are required.
type Outside struct {
	// Issuer is the expected "iss" claim.
	Issuer string
	// Audience must equal the "aud" claim, or be one of its elements.
	Audience string
	Keys     Keys
	// Claims names additional claims to return in OutsideClaims.Named.
	Claims []string
}

// OutsideClaims are the contents of an external issuer's token.
type OutsideClaims struct {
	// ID is the optional "jti" claim, of at most 255 bytes.
	ID string
	// Subject is the "sub" claim: 1 to 255 bytes without control characters. It is the issuer's name for
	// the bearer, not the path of a principal.
	Subject string
	// Named holds the claims listed in Outside.Claims, as text. It includes only integers, booleans, and
	// strings that meet the rules for Subject.
	Named map[string]string
	// Scopes lists up to MaxScopes scopes from the "scope" claim, or else from "scp", in their original order.
	Scopes []string
	// IssuedAt is the "iat" claim, or zero if there is none.
	IssuedAt time.Time
	// ExpiresAt is the first moment at which the token is no longer valid.
	ExpiresAt time.Time
}

// LogValue implements [slog.LogValuer]. It identifies the token without revealing a secret.
func (c OutsideClaims) LogValue() slog.Value {
	return slog.GroupValue(
		slog.String("id", c.ID),
		slog.String("subject", c.Subject),
		slog.Time("expires", c.ExpiresAt),
	)
}

// A verifiedOutsideToken is a parsed external token with a valid signature. It can be cached, but its
// times must be checked on every use.
type verifiedOutsideToken struct {
	claims OutsideClaims
	// notBefore is the "nbf" claim, or zero if there is none.
	notBefore time.Time
}

// VerifyOutside checks an external token's signature, issuer, audience and validity at now, and returns a
// copy of its claims. Every error is a fault.Unauthenticated that gives the reason without quoting the token.
//
// A cached token skips parsing and signature verification as long as the issuer's settings and keys are
// unchanged. Its times are checked on every call.
func (v *Verifier) VerifyOutside(token string, issuer Outside, now time.Time) (OutsideClaims, error) {
	if issuer.Issuer == "" || issuer.Issuer == v.name || issuer.Audience == "" || issuer.Keys.set == nil {
		return OutsideClaims{}, fault.Unauthenticated.New("the trusted issuer is misconfigured: it requires an audience, keys, and a name other than this cluster's")
	}
	if err := checkLength(token); err != nil {
		return OutsideClaims{}, err
	}
	cacheKey := issuer.cacheKey(token)
	verified, isCached := v.outside.get(cacheKey)
	if !isCached {
		var err error
		verified, err = issuer.verifyAndParse(token)
		if err != nil {
			return OutsideClaims{}, err
		}
	}
	if err := verified.validAt(now); err != nil {
		return OutsideClaims{}, err
	}
	if !isCached {
		v.outside.put(cacheKey, verified)
	}
	claims := verified.claims
	claims.Scopes = slices.Clone(claims.Scopes)
	claims.Named = maps.Clone(claims.Named)
	return claims, nil
}

// cacheKey hashes the token together with the issuer's settings and keys, so that changing any of them
// causes a cache miss.
func (o Outside) cacheKey(token string) digest {
	sum := sha256.New()
	sum.Write(o.Keys.set.digest[:])
	writeField(sum, []byte(o.Issuer))
	writeField(sum, []byte(o.Audience))
	for _, name := range o.Claims {
		writeField(sum, []byte(name))
	}
	writeField(sum, nil) // terminates the list of claims
	io.WriteString(sum, token)
	return digest(sum.Sum(nil))
}

// validAt returns an error if the token has expired, is not valid yet, or has an invalid lifetime.
func (c verifiedOutsideToken) validAt(now time.Time) error {
	expires, issued := c.claims.ExpiresAt, c.claims.IssuedAt
	start := issued
	if issued.IsZero() {
		start = now
	}
	switch {
	case !now.Before(expires):
		return fault.Unauthenticated.New("token expired at %s", expires.Format(time.RFC3339))
	case issued.After(now.Add(maxSkew)):
		return fault.Unauthenticated.New("token was issued at %s, which is in the future", issued.Format(time.RFC3339))
	case c.notBefore.After(now.Add(maxSkew)):
		return fault.Unauthenticated.New("token is not valid before %s", c.notBefore.Format(time.RFC3339))
	case !start.Before(expires), expires.Sub(start) > MaxOutsideLifetime:
		return fault.Unauthenticated.New("token lifetime must be between 0 and %s", MaxOutsideLifetime)
	}
	return nil
}

// Lack reports whether no key in the set can match the token's key id, which suggests that the issuer has
// rotated its keys. It returns false for a malformed token.
func (k Keys) Lack(token string) bool {
	parts, err := split(token)
	if err != nil || k.set == nil {
		return false
	}
	keyID, err := readOutsideHeader(parts.header, k.set.algorithm)
	return err == nil && len(k.set.candidates(keyID)) == 0
}

// verifyAndParse runs every check that does not depend on the current time.
func (o Outside) verifyAndParse(token string) (verifiedOutsideToken, error) {
	parts, err := split(token)
	if err != nil {
		return verifiedOutsideToken{}, err
	}
	keyID, err := readOutsideHeader(parts.header, o.Keys.set.algorithm)
	if err != nil {
		return verifiedOutsideToken{}, err
	}
	keys := o.Keys.set.candidates(keyID)
	if len(keys) == 0 {
		return verifiedOutsideToken{}, fault.Unauthenticated.New("token key id does not match any of its issuer's keys")
	}
	method, ok := methodOf(o.Keys.set.algorithm)
	verifies := func(key trustedKey) bool { return method.Verify(parts.signed, parts.signature, key.key) == nil }
	if !ok || !slices.ContainsFunc(keys, verifies) {
		return verifiedOutsideToken{}, fault.Unauthenticated.New("token signature does not match")
	}
	return o.parse(parts.payload)
}

// refusedHeaders lists the header members with which a token could supply its own verification key,
// require an extension, or change how its payload is encoded.
var refusedHeaders = []string{"jwk", "jku", "x5u", "x5c", "crit", "zip", "b64", "enc"}

// readOutsideHeader validates an external token's header, and returns its key id, or "" if it has none.
func readOutsideHeader(header object, algorithm Algorithm) (keyID string, err error) {
	if named, _ := header.text("alg"); named != string(algorithm) {
		return "", fault.Unauthenticated.New("token algorithm must be %s", algorithm)
	}
	if slices.ContainsFunc(refusedHeaders, header.has) {
		return "", fault.Unauthenticated.New("token header must not contain any of %s", strings.Join(refusedHeaders, ", "))
	}
	kind, _ := header.text("typ")
	if header.has("typ") && !strings.EqualFold(kind, "JWT") && !strings.EqualFold(kind, "at+jwt") {
		return "", fault.Unauthenticated.New("token type must be JWT or at+jwt")
	}
	keyID, ok := header.text("kid")
	if header.has("kid") && !ok {
		return "", fault.Unauthenticated.New("token key id must be a string")
	}
	return keyID, nil
}

// IssuerOf returns a token's "iss" claim without verifying it, so use the result only to look up the
// issuer for VerifyOutside. It returns false for a malformed token, and for a credential of any acquired
// cluster.
func (v *Verifier) IssuerOf(token string) (issuer string, ok bool) {
	if checkLength(token) != nil {
		return "", false
	}
	parts, err := split(token)
	if err != nil {
		return "", false
	}
	if kind, _ := parts.header.text("typ"); kind == identityType || kind == delegationType {
		return "", false
	}
	claims, err := parseObject(parts.payload)
	if err != nil {
		return "", false
	}
	issuer, ok = claims.text("iss")
	if !ok || issuer == v.name {
		return "", false
	}
	return issuer, true
}
