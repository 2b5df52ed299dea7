package token

import (
	"cmp"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"

	"github.com/golang-jwt/jwt/v5"

	"acquired/proto/fault"
)

// The values of the "typ" header. A delegated credential only proves the subject's roles to a storage service. It
// has its own type, so that the service cannot use it to impersonate the subject.
const (
	identityType   = "acquired+jwt"
	delegationType = "acquired-delegation+jwt"
)

// A SigningKey is a private key that signs credentials. Logging or printing it shows only its id.
type SigningKey struct {
	// ID is the KeyID of the public key.
	ID      string
	Private ed25519.PrivateKey `json:"-"`
}

// LogValue implements [slog.LogValuer]. It omits the private key.
func (k SigningKey) LogValue() slog.Value { return slog.StringValue(k.ID) }

// Format implements [fmt.Formatter]. It prints only the id, for every verb.
func (k SigningKey) Format(state fmt.State, _ rune) { io.WriteString(state, k.ID) }

// isValid reports whether the key is a well-formed Ed25519 key that matches its id.
func (k SigningKey) isValid() bool {
	if len(k.Private) != ed25519.PrivateKeySize || k.ID == "" {
		return false
	}
	return KeyID(k.Private.Public().(ed25519.PublicKey)) == k.ID
}

// signedHeader is the JSON form of a credential's header.
type signedHeader struct {
	Algorithm string `json:"alg"`
	Type      string `json:"typ"`
	KeyID     string `json:"kid"`
}

// signedClaims is the JSON form of Claims.
type signedClaims struct {
	Issuer   string       `json:"iss"`
	Audience string       `json:"aud"`
	Subject  string       `json:"sub"`
	ID       string       `json:"jti"`
	Issued   int64        `json:"iat"`
	Expires  int64        `json:"exp"`
	NodeID   uint64       `json:"born"`
	Epoch    uint64       `json:"epoch"`
	Methods  []string     `json:"amr"`
	Origin   string       `json:"origin,omitempty"`
	Scope    string       `json:"scope,omitempty"`
	Actor    *signedActor `json:"act,omitempty"`
	Roles    []string     `json:"roles,omitempty"`
	Node     string       `json:"node,omitempty"`
}

// signedActor is the JSON form of an Actor, with the previous actor nested inside it.
type signedActor struct {
	Subject string       `json:"sub"`
	NodeID  uint64       `json:"born"`
	Epoch   uint64       `json:"epoch"`
	Session string       `json:"sid,omitempty"`
	KeyID   string       `json:"kid,omitempty"`
	Actor   *signedActor `json:"act,omitempty"`
}

// Sign returns a credential with the given claims, issued by the cluster. The caller must set the id and
// the times.
//
// It returns fault.Invalid if the claims break a rule documented on [Claims], name a different key or
// cluster, or make the token longer than MaxBytes. Any other error means that the key is unusable.
func Sign(cluster string, key SigningKey, claims Claims) (string, error) {
	if !key.isValid() {
		return "", fmt.Errorf("signing key %q must be a valid Ed25519 key whose id is its thumbprint", key.ID)
	}
	if cluster == "" {
		return "", fault.Invalid.New("cannot sign a token without a cluster id")
	}
	if claims.KeyID != "" && claims.KeyID != key.ID {
		return "", fault.Invalid.New("the token's key id does not match the signing key %s", key.ID)
	}
	claims.Audience = cmp.Or(claims.Audience, Audience(cluster))
	if claims.Audience != Audience(cluster) {
		return "", fault.Invalid.New("token audience is not %s", Audience(cluster))
	}
	if problem := claims.problem(); problem != "" {
		return "", fault.Invalid.New("token %s", problem)
	}
	token, err := sign(key, claims.header(key.ID), claims.payload(cluster))
	if err != nil {
		return "", fmt.Errorf("sign token: %w", err)
	}
	if len(token) > MaxBytes {
		return "", fault.Invalid.New("token would be %d bytes long, over the limit of %d: use fewer roles or shorter paths", len(token), MaxBytes)
	}
	return token, nil
}

func (c Claims) header(keyID string) signedHeader {
	kind := identityType
	if c.Delegated {
		kind = delegationType
	}
	return signedHeader{Algorithm: jwt.SigningMethodEdDSA.Alg(), Type: kind, KeyID: keyID}
}

func (c Claims) payload(cluster string) signedClaims {
	return signedClaims{
		Issuer:   Audience(cluster),
		Audience: c.Audience,
		Subject:  c.Subject,
		ID:       c.ID,
		Issued:   c.IssuedAt.Unix(),
		Expires:  c.ExpiresAt.Unix(),
		NodeID:   c.NodeID,
		Epoch:    c.Epoch,
		Methods:  []string{c.Method},
		Origin:   c.Origin,
		Scope:    c.Scope,
		Actor:    nestActors(c.Actors),
		Roles:    c.Roles,
		Node:     c.Node,
	}
}

// nestActors converts a list of actors into nested "act" claims, with the most recent outermost.
func nestActors(actors []Actor) *signedActor {
	if len(actors) == 0 {
		return nil
	}
	newest := actors[0]
	return &signedActor{
		Subject: newest.Subject, NodeID: newest.NodeID, Epoch: newest.Epoch, Session: newest.Session, KeyID: newest.KeyID,
		Actor: nestActors(actors[1:]),
	}
}

// sign encodes and signs a JWT in compact serialization.
func sign(key SigningKey, header signedHeader, payload signedClaims) (string, error) {
	encodedHeader, err := json.Marshal(header)
	if err != nil {
		return "", err
	}
	encodedPayload, err := json.Marshal(payload)
	if err != nil {
		return "", err
	}
	text := base64.RawURLEncoding.EncodeToString(encodedHeader) + "." + base64.RawURLEncoding.EncodeToString(encodedPayload)
	signature, err := jwt.SigningMethodEdDSA.Sign(text, key.Private)
	if err != nil {
		return "", err
	}
	return text + "." + base64.RawURLEncoding.EncodeToString(signature), nil
}
