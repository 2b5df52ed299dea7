package authn

import (
	"context"
	"encoding/base64"
	"strings"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// proof is the content of an Authorization header: a token, or the id and the secret of an access key.
type proof struct {
	token         string
	keyID, secret string
}

func parseAuthorization(header string) (proof, error) {
	scheme, text, _ := strings.Cut(header, " ")
	if strings.EqualFold(scheme, "bearer") {
		return proof{token: text}.orAccessKey(), nil
	}
	if !strings.EqualFold(scheme, "basic") {
		return proof{}, fault.Unauthenticated.New("the Authorization header must be a bearer token")
	}
	decoded, err := base64.StdEncoding.DecodeString(text)
	key, ok := parseAccessKey(string(decoded))
	if err != nil || !ok {
		return proof{}, fault.Unauthenticated.New("the Authorization header must be a bearer token, or an access key's id and secret")
	}
	return key, nil
}

// AccessKeyID returns the id of the access key in an Authorization header, or "" if it has none.
func AccessKeyID(header string) string {
	p, _ := parseAuthorization(header)
	return p.keyID
}

// parseAccessKey reads ID:SECRET.
func parseAccessKey(text string) (proof, bool) {
	id, secret, ok := strings.Cut(text, ":")
	return proof{keyID: id, secret: secret}, ok && len(id) == identity.AccessKeyDigits
}

// orAccessKey reads a token of the form ID:SECRET as an access key, which is how many SDKs send one.
func (p proof) orAccessKey() proof {
	key, isKey := parseAccessKey(p.token)
	if isKey && !p.isName() {
		return key
	}
	return p
}

func (p proof) isName() bool {
	return strings.HasPrefix(p.token, "/") || strings.HasPrefix(p.token, "am://")
}

// verify returns the caller that a proof identifies. resource is the resource of the service that received the proof,
// or nil if the cluster received it. Revocations are left to identity.CheckCredential. With an error, newer reports whether
// a newer state might accept the proof.
func (a *Authenticator) verify(ctx context.Context, v *command.ReadView, p proof, resource *tree.Node, shown time.Time) (caller command.Caller, newer bool, err error) {
	switch {
	case p.keyID != "":
		return a.byAccessKey(v, p, resource, shown)
	case p.isName():
		caller, err = byName(p.token)
		return caller, false, err
	}
	return a.byCredential(ctx, v, p.token, shown)
}

// byName accepts a principal's name without any proof. The state machine rejects such a caller except in demo mode.
func byName(name string) (command.Caller, error) {
	p, err := identity.ParsePrincipal(name)
	if err != nil {
		return command.Caller{}, fault.Unauthenticated.New("the caller's name is not a valid principal path")
	}
	return command.Caller{Principal: p, Method: command.ByName}, nil
}
