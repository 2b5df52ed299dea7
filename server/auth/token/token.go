package token

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// The limits of a token.
const (
	// MaxBytes is the maximum length of an encoded token, including those of external issuers.
	MaxBytes = 16 << 10
	// MaxActors is the maximum length of Claims.Actors.
	MaxActors = 4
	// MaxRoles is the maximum number of roles in a delegated credential.
	MaxRoles = 64
	// MinLifetime and MaxLifetime bound the time between a credential's issue and its expiry.
	MinLifetime = time.Second
	MaxLifetime = 12 * time.Hour
)

const (
	// idDigits is the length of a session id: 128 bits in hexadecimal.
	idDigits = 32
	// maxMethod is the maximum length of Claims.Method, in bytes.
	maxMethod = 32
	// maxUnix is the last second of the year 9999.
	maxUnix = 253402300799
)

// Claims are the contents of a credential.
type Claims struct {
	// ID is the session id, as created by NewID: 32 hexadecimal digits, unique to the credential.
	ID string
	// KeyID identifies the signing key. It is optional for Sign.
	KeyID string
	// Delegated marks a credential that only proves the subject's roles to a storage service. It does not
	// authenticate its bearer, so code that expects an identity must reject it.
	Delegated bool
	// Subject is the path of the principal. It is never empty.
	Subject string
	// Audience names the cluster that issued the credential, which is the only one that accepts it:
	// the result of [Audience], which is Sign's default.
	Audience string
	// IssuedAt and ExpiresAt must be whole seconds. Verify returns them in UTC. The credential is invalid
	// from ExpiresAt on.
	IssuedAt  time.Time
	ExpiresAt time.Time
	// NodeID is the subject's unique id, which distinguishes it from earlier and later holders of its path.
	NodeID uint64
	// Epoch is the subject's identity.CredentialEpoch at the time of issue. Revoking or renaming the subject
	// advances that counter, which invalidates all of its sessions.
	Epoch uint64
	// Method is the authentication method, such as "ssh" or "vouch": 1 to 32 bytes of a-z, 0-9 and "-".
	Method string
	// Origin optionally names the password or key that the credential derives from. Revoking that also
	// revokes the credential. The value is opaque outside the cluster.
	Origin string
	// Scope lists the OAuth scopes of an OpenID client's access token, separated by spaces.
	Scope string
	// Actors is the chain of principals that vouched for the subject, most recent first, up to MaxActors.
	Actors []Actor
	// Roles lists the roles that a delegated credential proves, up to MaxRoles.
	Roles []string
	// Node is the path of the data that a delegated credential is for. It is set if and only if Delegated is.
	Node string
}

// An Actor is a principal that vouched for another, that is, obtained a credential on its behalf.
type Actor struct {
	// Subject is the path of the principal. It is never empty.
	Subject string
	// NodeID and Epoch are as in Claims.
	NodeID, Epoch uint64
	// Session is the id of the actor's own credential. It is empty if the actor used a certificate.
	Session string
	// KeyID identifies the key that signed the actor's credential. It is also empty for a certificate.
	KeyID string
}

// NewID returns a random session id.
func NewID() string {
	var id [idDigits / 2]byte
	rand.Read(id[:])
	return hex.EncodeToString(id[:])
}

// Audience returns the value of the "iss" and "aud" claims in a cluster's credentials.
func Audience(cluster string) string { return "acquired:" + cluster }

// GatewayAudience returns the "aud" claim of the access tokens that a cluster issues for gateways. They are not
// credentials, and no other token has this audience.
func GatewayAudience(cluster string) string { return Audience(cluster) + ":gateway" }

// LogValue implements [slog.LogValuer]. It identifies the credential without revealing a secret.
func (c Claims) LogValue() slog.Value {
	return slog.GroupValue(
		slog.String("id", c.ID),
		slog.String("key", c.KeyID),
		slog.Bool("delegated", c.Delegated),
		slog.String("subject", c.Subject),
		slog.String("method", c.Method),
		slog.Int("actors", len(c.Actors)),
		slog.Time("expires", c.ExpiresAt),
	)
}

// clone returns a deep copy.
func (c Claims) clone() Claims {
	c.Actors = slices.Clone(c.Actors)
	c.Roles = slices.Clone(c.Roles)
	return c
}

// problem describes the first rule that the claims break, or returns "" if they are valid. Sign and
// Verify share these rules, but report them as different kinds of fault.
func (c Claims) problem() string {
	switch {
	case !isID(c.ID):
		return fmt.Sprintf("id must be %d lower-case hexadecimal digits", idDigits)
	case !isText(c.Subject):
		return "subject is empty or not UTF-8"
	case c.Origin != "" && !isText(c.Origin):
		return "origin is not UTF-8"
	case c.Scope != "" && !isText(c.Scope):
		return "scope is not UTF-8"
	case !isMethod(c.Method):
		return fmt.Sprintf("method must be 1 to %d bytes of a-z, 0-9 and -", maxMethod)
	}
	if problem := c.timeProblem(); problem != "" {
		return problem
	}
	if problem := actorProblem(c.Actors); problem != "" {
		return problem
	}
	return c.delegationProblem()
}

func (c Claims) timeProblem() string {
	issued, expires := c.IssuedAt, c.ExpiresAt
	areWholeSeconds := issued.Nanosecond() == 0 && expires.Nanosecond() == 0
	if !areWholeSeconds || issued.Unix() <= 0 || expires.Unix() > maxUnix {
		return "times must be whole seconds between the years 1970 and 9999"
	}
	if lifetime := expires.Sub(issued); lifetime < MinLifetime || lifetime > MaxLifetime {
		return fmt.Sprintf("lifetime must be between %s and %s", MinLifetime, MaxLifetime)
	}
	return ""
}

func actorProblem(actors []Actor) string {
	if len(actors) > MaxActors {
		return fmt.Sprintf("has too many actors: the limit is %d", MaxActors)
	}
	for n, actor := range actors {
		if !isText(actor.Subject) {
			return fmt.Sprintf("subject of actor %d is empty or not UTF-8", n+1)
		}
		if actor.Session != "" && !isID(actor.Session) {
			return fmt.Sprintf("session of actor %d must be %d lower-case hexadecimal digits", n+1, idDigits)
		}
		if actor.KeyID != "" && !isKeyID(actor.KeyID) {
			return fmt.Sprintf("key of actor %d is not a valid key thumbprint", n+1)
		}
	}
	return ""
}

func (c Claims) delegationProblem() string {
	if !c.Delegated {
		if c.Node != "" || len(c.Roles) != 0 {
			return "has roles or a node, but is not delegated"
		}
		return ""
	}
	if !isText(c.Node) {
		return "node is empty or not UTF-8"
	}
	if len(c.Roles) > MaxRoles {
		return fmt.Sprintf("has %d roles, over the limit of %d", len(c.Roles), MaxRoles)
	}
	for n, role := range c.Roles {
		if !isText(role) {
			return fmt.Sprintf("role %d is empty or not UTF-8", n+1)
		}
	}
	return ""
}

func isID(id string) bool {
	return len(id) == idDigits && strings.Trim(id, "0123456789abcdef") == ""
}

func isMethod(method string) bool {
	return method != "" && len(method) <= maxMethod &&
		strings.Trim(method, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

// isText reports whether text is non-empty, valid UTF-8 without U+FFFD. JSON decoders substitute that
// character for invalid input, so allowing it would let different strings decode to the same value.
func isText(text string) bool {
	return text != "" && utf8.ValidString(text) && !strings.ContainsRune(text, utf8.RuneError)
}
