//go:build !quick

package clustertest

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// Anyone on the path of a plain HTTP request can replace the keys in its response.
func TestPublicKeysAreServedOverHTTPS(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			withHTTP(c)
			withHTTPS(c)
			c.AuthenticateMonitoring = true
		}})
		cluster.Principal("/user/ada", "/role/any")
		cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		certifiedMember(t, cluster, "/project/physics")
		vouchAt(t, cluster.Operator(), "/user/ada")
		succeeds(t)(cluster.Operator().Ledger.RotateDocumentKey(t.Context(), &pb.RotateDocumentKeyRequest{}))

		secure := overHTTPS(t, cluster, "node1", nil)
		for _, name := range []string{"jwks.json", "acquired-document-keys", "acquired-authority/physics", "acquired-crl/physics"} {
			path := "/.well-known/" + name
			got := secure.ask(http.MethodGet, path, nil)
			if got.status != http.StatusOK || len(got.body) == 0 {
				t.Errorf("%s over HTTPS: got %v, want a document", path, got)
				continue
			}
			isSignedAnew := name == "acquired-authority/physics" || name == "acquired-crl/physics"
			if _, plain := get(t, cluster, "node1", path); !isSignedAnew && string(got.body) != plain {
				t.Errorf("%s over HTTPS: got %q, want %q as over HTTP", path, got.body, plain)
			}
		}
	})
}

// stockVerifier verifies tokens with go-oidc, and knows only the console's URL.
type stockVerifier struct {
	*openIDSite
	provider     *oidc.Provider
	accessTokens *oidc.IDTokenVerifier
}

func (s *openIDSite) newStockVerifier() stockVerifier {
	s.t.Helper()
	ctx := oidc.ClientContext(s.t.Context(), &s.backend.Client)
	provider, err := oidc.NewProvider(ctx, console)
	s.check(provider, err)
	var discovered struct {
		Issuer   string `json:"gateway_issuer"`
		Audience string `json:"gateway_audience"`
		Keys     string `json:"jwks_uri"`
	}
	s.check(nil, provider.Claims(&discovered))
	config := &oidc.Config{ClientID: discovered.Audience, SupportedSigningAlgs: []string{oidc.EdDSA, oidc.RS256}}
	return stockVerifier{s, provider, oidc.NewVerifier(discovered.Issuer, oidc.NewRemoteKeySet(ctx, discovered.Keys), config)}
}

// wantAccess checks that a token verifies with the given subject and scope.
func (g stockVerifier) wantAccess(token, subject, scope string) {
	g.t.Helper()
	verified, err := g.accessTokens.Verify(g.t.Context(), token)
	g.check(verified, err)
	var claims struct{ Scope string }
	g.check(nil, verified.Claims(&claims))
	if verified.Subject != subject || claims.Scope != scope {
		g.t.Errorf("got subject %q and scope %q, want %q and %q", verified.Subject, claims.Scope, subject, scope)
	}
}

func TestDiscoveredKeysVerifyAccessTokens(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		g := s.newStockVerifier()
		user := a.session("scope", "openid offline_access acquired acquired.gateway")
		g.wantAccess(user.Access, rosa, "openid offline_access acquired acquired.gateway")
		g.wantAccess(s.tokens(a.refresh(user)).Access, rosa, "openid offline_access acquired acquired.gateway")
		ownToken := func() tokens {
			return s.tokens(a.post("/oauth/token", "grant_type", "client_credentials", "scope", "acquired.gateway acquired.read"))
		}
		old := ownToken()
		g.wantAccess(old.Access, wiki, "acquired.read acquired.gateway")

		// Neither kind of token passes for the other, even at a verifier that accepts both algorithms.
		idTokens := g.provider.Verifier(&oidc.Config{ClientID: wiki, SupportedSigningAlgs: []string{oidc.EdDSA, oidc.RS256}})
		s.check(idTokens.Verify(t.Context(), user.ID))
		if _, err := idTokens.Verify(t.Context(), user.Access); err == nil {
			t.Error("an access token passed for an ID token")
		}
		if _, err := g.accessTokens.Verify(t.Context(), user.ID); err == nil {
			t.Error("an ID token passed for an access token")
		}
		s.want("an access token as a hint", s.user.send(a.request("id_token_hint", user.Access), nil), 303, "error=invalid_request")

		// A running gateway finds the next key, and the revoked key is no longer published.
		s.check(s.operator.Identity.RevokeSigningKey(t.Context(), &pb.RevokeSigningKeyRequest{Id: proved(t, old.Access).Key}))
		time.Sleep(2 * time.Second)
		g.wantAccess(ownToken().Access, wiki, "acquired.read acquired.gateway")
		if _, err := g.accessTokens.Verify(t.Context(), old.Access); err == nil {
			t.Error("the token of a revoked key passed")
		}
	})
}

// A delegation has the issuer and the keys of an access token, and most gateways check nothing else but the audience.
func TestAGatewayRefusesADelegation(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		s.Make("/data/shared")
		s.Change(servertest.Text("/data/shared", "data-info", `{"delegatedAttributes":["/role/in/physics/+member"]}`))
		s.Clause("/data", "View")
		s.Clause("/data/shared", "Read")
		access := a.session("scope", "openid acquired acquired.gateway").Access
		delegation, err := s.DialConfig(s.Bearer(access)).Identity.Delegate(t.Context(), &pb.DelegateRequest{Path: "/data/shared", Operations: []string{"Read"}})
		s.check(delegation, err)
		if _, err := s.newStockVerifier().accessTokens.Verify(t.Context(), delegation.Token); err == nil {
			t.Error("a delegation passed for an access token")
		}
	})
}

func TestTheGatewayScope(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		s.want("no API scope", s.user.send(a.request("scope", "openid acquired.gateway"), nil), 303, "error=invalid_scope")
		for _, scope := range []string{"acquired.gateway", "acquired acquired.read", "acquired openid", " "} {
			s.want("the client's own token for "+scope, a.post("/oauth/token", "grant_type", "client_credentials", "scope", scope), 400, "invalid_scope")
		}
		s.want("the consent page", s.user.send(a.request("scope", "acquired acquired.gateway"), nil), 200, "other services")

		// Without the scope, a token has the audience that services of earlier releases expect.
		plain := a.session("scope", "acquired offline_access")
		if _, err := s.newStockVerifier().accessTokens.Verify(t.Context(), plain.Access); err == nil {
			t.Error("a token without the scope passed a gateway")
		}
		wider := a.post("/oauth/token", "grant_type", "refresh_token", "refresh_token", plain.Refresh, "scope", "acquired acquired.gateway")
		s.want("a wider refresh", wider, 400, "invalid_scope")
	})
}

// A cluster whose users log in through this one would take it for AD FS, which omits an empty claim of groups.
func TestTheDiscoveryDocumentIsNotThatOfADFS(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		got := s.backend.send("/.well-known/openid-configuration", nil)
		if got.status != http.StatusOK || strings.Contains(string(got.body), "access_token_issuer") {
			t.Errorf("got %v, want a document without access_token_issuer", got)
		}
	})
}
