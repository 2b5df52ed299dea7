package oauthapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/token"
	"acquired/server/rpc"
	"acquired/server/transport/limit"
	"acquired/server/transport/pki"
)

// maxURL is in bytes.
const maxURL = 1024

var assertionAlgorithms = []string{"RS256", "ES256", "EdDSA"}

// PutClient registers an OAuth client. It validates the URLs and keys, and adds the issuer and secret to the
// response.
func (p *Provider) PutClient(ctx context.Context, req *pb.PutClientRequest) (*pb.PutClientResponse, error) {
	if err := checkClient(req.GetClient()); err != nil {
		return nil, err
	}
	if err := p.keyring.EnsureSeed(); err != nil {
		return nil, err
	}
	put, err := rpc.Propose(ctx, p.server, identity.PutClient, req)
	if err != nil {
		return nil, err
	}
	res := &pb.PutClientResponse{Issuer: p.issuer, ClientId: put.ClientId, Index: put.Index}
	v := p.server.View(command.Caller{})
	defer v.Close()
	// A repeated request must not reveal a secret that somebody else has set since.
	if c, ok := identity.RegisteredClient(v, put.ClientId); ok && c.HasSecret() && c.SecretIndex <= put.Index {
		res.ClientSecret, err = p.clientSecret(v, &c)
	}
	return res, err
}

func checkClient(c *pb.ClientSettings) error {
	for _, address := range slices.Concat(c.GetRedirects(), c.GetLogoutRedirects()) {
		if !isRegistrable(address, c.Public) {
			return fault.Invalid.New("redirect URL %s must use https (or http on loopback), contain no wildcard, user name or fragment, and be at most %d bytes long",
				fault.Quote(address), maxURL)
		}
	}
	if c.GetKeys() == "" && c.GetAlgorithm() == "" {
		return nil
	}
	if !slices.Contains(assertionAlgorithms, c.Algorithm) {
		return fault.Invalid.New("a client's keys must use one of the algorithms %s", strings.Join(assertionAlgorithms, ", "))
	}
	_, err := token.ParseKeys(token.Algorithm(c.Algorithm), []byte(c.Keys))
	return err
}

// isRegistrable reports whether an address may be a redirect URL: https, http on loopback, or for a public client a
// private scheme such as org.example.app (RFC 8252).
func isRegistrable(address string, public bool) bool {
	u, err := url.Parse(address)
	if err != nil || len(address) > maxURL || u.User != nil || strings.ContainsAny(address, "#*\\ ") {
		return false
	}
	return u.Scheme == "https" && u.Hostname() != "" || isLoopback(u) || public && strings.Contains(u.Scheme, ".")
}

func isLoopback(u *url.URL) bool { return u.Scheme == "http" && pki.IsLoopback(u.Hostname()) }

// isRegistered reports whether the address is one of the registered ones, byte for byte. Only the
// port of a loopback address may differ.
func isRegistered(registered []string, address string) bool {
	return slices.ContainsFunc(registered, func(one string) bool { return withoutLoopbackPort(one) == withoutLoopbackPort(address) })
}

func withoutLoopbackPort(address string) string {
	if u, err := url.Parse(address); err == nil && isLoopback(u) && u.Port() != "" {
		if rest, ok := strings.CutPrefix(address, "http://"+u.Host); ok {
			return "http://" + strings.TrimSuffix(u.Host, ":"+u.Port()) + rest
		}
	}
	return address
}

// clientSecret derives a client's secret from its unique id (NodeID) and its generation.
func (p *Provider) clientSecret(v *command.ReadView, c *identity.Client) (string, error) {
	secret, err := p.keyring.Derive(v, clientSecrets, fmt.Sprintf("acquired client secret v1 %d %d", c.Workload.NodeID, c.Generation), 32)
	return hex.EncodeToString(secret), err
}

// activeClient returns the client with exactly that id, unless it is disabled or revoked.
func activeClient(v *command.ReadView, id string) (identity.Client, bool) {
	c, ok := identity.RegisteredClient(v, id)
	return c, ok && string(c.Workload.Path) == id && c.IsActive(v)
}

// authenticateClient accepts a secret in the header or the form, a signed assertion, or the bare id
// of a public client.
func (p *Provider) authenticateClient(r *http.Request) (c identity.Client, err error) {
	id, secret, assertion := r.PostForm.Get("client_id"), r.PostForm.Get("client_secret"), r.PostForm.Get("client_assertion")
	basicID, basicSecret, basic := r.BasicAuth()
	if secret != "" && assertion != "" || basic && secret+assertion != "" {
		return c, refuse("invalid_request", "the client must use only one authentication method")
	}
	if basic {
		// Clients should escape the id, but some do not. PathUnescape handles both, because an id is a path, which
		// never contains "%", and in which "+" does not mean a space.
		id, _ = url.PathUnescape(basicID)
		secret = basicSecret
	} else if assertion != "" {
		issuer, _ := p.assertions.IssuerOf(assertion)
		id = cmp.Or(id, issuer)
	}
	authenticated := false
	err = p.read(r.Context(), func(v *command.ReadView, _ int64) error {
		var ok bool
		if c, ok = activeClient(v, id); !ok || !c.HasSecret() {
			authenticated = ok && c.Public && secret+assertion == ""
			return nil
		}
		want, err := p.clientSecret(v, &c)
		authenticated = subtle.ConstantTimeCompare([]byte(secret), []byte(want)) == 1
		return err
	})
	if err == nil && c.Keys != "" && r.PostForm.Get("client_assertion_type") == "urn:ietf:params:oauth:client-assertion-type:jwt-bearer" {
		authenticated, err = p.spendAssertion(r.Context(), &c, assertion)
	}
	if err == nil && !authenticated {
		p.authn.LogLoginFailure(r.Context(), command.ByOAuth, c.Workload.Path, limit.Source(r.RemoteAddr), "unknown client, or a wrong secret or assertion")
		err = refuse("invalid_client", "the client is unknown or disabled, or its secret or assertion is wrong")
	}
	return c, err
}

// spendAssertion reports whether the client signed the assertion for this provider and has not used it before. It
// records the use in the log, which prevents a replay.
func (p *Provider) spendAssertion(ctx context.Context, c *identity.Client, assertion string) (bool, error) {
	keys, err := token.ParseKeys(token.Algorithm(c.Algorithm), []byte(c.Keys))
	if err != nil {
		return false, err
	}
	id := string(c.Workload.Path)
	for _, audience := range []string{p.issuer, p.issuer + "/oauth/token"} {
		claims, err := p.assertions.VerifyOutside(assertion, token.Outside{Issuer: id, Audience: audience, Keys: keys}, p.server.Clock().Real(time.Now()))
		if err != nil || claims.Subject != id || claims.ID == "" {
			continue
		}
		digest := sha256.Sum256([]byte(id + " " + claims.ID))
		err = p.server.ForwardSystem(ctx, identity.SpendAssertion.Name, &statev1.SpendAssertionRequest{
			Digest: hex.EncodeToString(digest[:16]), ExpiresUnixNanos: claims.ExpiresAt.UnixNano(),
		})
		if errors.Is(err, fault.Exists) {
			return false, nil
		}
		return err == nil, err
	}
	return false, nil
}
