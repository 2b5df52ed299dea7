//go:build !quick

package clustertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// stockVerifier verifies tokens with go-oidc, and knows only the console's URL.
type stockVerifier struct {
	*openIDSite
	provider     *oidc.Provider
	audience     string
	accessTokens *oidc.IDTokenVerifier
}

func (s *openIDSite) newStockVerifier() stockVerifier {
	s.t.Helper()
	provider, err := oidc.NewProvider(oidc.ClientContext(s.t.Context(), &s.backend.Client), console)
	s.check(provider, err)
	var discovered struct {
		Audience string `json:"gateway_audience"`
	}
	s.check(nil, provider.Claims(&discovered))
	return stockVerifier{s, provider, discovered.Audience, provider.Verifier(&oidc.Config{ClientID: discovered.Audience})}
}

// admit returns the claims of a token that must verify.
func (g stockVerifier) admit(token string) (claims map[string]any) {
	g.t.Helper()
	verified, err := g.accessTokens.Verify(g.t.Context(), token)
	g.check(verified, err)
	g.check(nil, verified.Claims(&claims))
	return claims
}

func (g stockVerifier) wantRefused(what, token string) {
	g.t.Helper()
	if _, err := g.accessTokens.Verify(g.t.Context(), token); err == nil {
		g.t.Errorf("%s passed the gateway", what)
	}
}

// ownGatewayToken returns a token of the client's own workload.
func (a application) ownGatewayToken() string {
	a.t.Helper()
	return a.tokens(a.post("/oauth/token", "grant_type", "client_credentials", "scope", "acquired.gateway acquired.read")).Access
}

func (s *openIDSite) headerOf(token string) jose.Header {
	s.t.Helper()
	signed, err := jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{jose.RS256})
	s.check(signed, err)
	return signed.Signatures[0].Header
}

func TestGatewayTokenFollowsRFC9068(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		const scope = "openid groups offline_access acquired acquired.gateway"
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		g := s.newStockVerifier()
		user := a.session("scope", scope)
		if got := s.headerOf(user.Access).ExtraHeaders[jose.HeaderType]; got != "at+jwt" {
			t.Errorf("got the type %v, want at+jwt", got)
		}
		id, _ := s.idClaims(user.ID)
		got := g.admit(user.Access)
		want := map[string]any{
			"iss": console, "aud": g.audience, "client_id": wiki, "scope": scope, "preferred_username": rosa, "username": "rosa",
			"groups": []any{"/role/in/physics/+member", "physics"},
			"sub":    id["sub"], "iat": id["iat"], "exp": id["exp"], "auth_time": id["auth_time"], "jti": got["jti"], "sid": got["sid"],
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the access token (-want +got):\n%s", diff)
		}
		refreshed := g.admit(s.tokens(a.refresh(user)).Access)
		if refreshed["sub"] != got["sub"] || refreshed["jti"] == got["jti"] {
			t.Errorf("after a refresh: got %v, want the subject of %v and another jti", refreshed, got)
		}
		if own := g.admit(a.ownGatewayToken()); own["preferred_username"] != wiki || own["sub"] == got["sub"] {
			t.Errorf("the client's own token has %v, want its workload", own)
		}
	})
}

// Most gateways check only the signature, the issuer and the audience.
func TestGatewayTokenPassesForNoOtherToken(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		g := s.newStockVerifier()
		user := a.session("scope", "openid offline_access acquired acquired.gateway")
		g.wantRefused("an ID token", user.ID)
		g.wantRefused("a login", s.Credential(rosa).Token)
		if _, err := g.provider.Verifier(&oidc.Config{ClientID: wiki}).Verify(t.Context(), user.Access); err == nil {
			t.Error("an access token passed for an ID token")
		}
		s.want("an access token as a hint", s.user.send(a.request("id_token_hint", user.Access), nil), 303, "error=invalid_request")

		wantRefusedByAPI := func(when string) {
			t.Helper()
			s.want("REST "+when, s.bearer("/v1/identity/whoami", user.Access), 401, "without the scope acquired.gateway")
			ctx := withHeaders(t.Context(), "authorization", "Bearer "+user.Access)
			_, err := pb.NewIdentityClient(wireTo(t, s.Cluster, "node2", nil)).Whoami(ctx, &pb.WhoamiRequest{})
			if !errors.Is(fault.FromGRPC(err), fault.Unauthenticated) {
				t.Errorf("gRPC %s: got %v, want it unauthenticated", when, err)
			}
		}
		wantRefusedByAPI("by default")
		s.check(s.operator.Identity.PutIssuer(t.Context(), &pb.PutIssuerRequest{
			Issuer: &pb.Issuer{Issuer: console, Audience: g.audience, Algorithm: "RS256", Subject: "/user/sso/{sub}"},
			Keys:   s.backend.send("/oauth/jwks", nil).body,
		}))
		time.Sleep(2 * time.Second) // until every node has the issuer
		wantRefusedByAPI("with the provider as an external issuer")

		// The client gets a token for the API by leaving the scope out of a refresh.
		forAPI := s.tokens(a.post("/oauth/token", "grant_type", "refresh_token", "refresh_token", user.Refresh, "scope", "acquired")).Access
		s.want("the token for the API", s.bearer("/v1/identity/whoami", forAPI), 200, rosa)
		g.wantRefused("the token for the API", forAPI)

		s.Make("/data/shared")
		s.Change(servertest.Text("/data/shared", "data-info", `{"delegatedAttributes":["/role/in/physics/+member"]}`))
		s.Clause("/data", "View")
		s.Clause("/data/shared", "Read")
		delegation, err := s.DialConfig(s.Bearer(forAPI)).Identity.Delegate(t.Context(), &pb.DelegateRequest{Path: "/data/shared", Operations: []string{"Read"}})
		s.check(delegation, err)
		g.wantRefused("a delegation", delegation.Token)
	})
}

func TestGatewayTokenAtTheOAuthEndpoints(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a, other := s.register(&pb.ClientSettings{Id: wiki, Api: true}), s.register(&pb.ClientSettings{Id: "/workload/other"})
		user := a.session("scope", "openid offline_access acquired.read acquired.gateway")
		s.want("userinfo", s.bearer("/oauth/userinfo", user.Access), 200, rosa)
		s.want("introspection", a.post("/oauth/introspect", "token", user.Access), 200, `"active":true`)
		s.want("introspection by another client", other.post("/oauth/introspect", "token", user.Access), 200, `"active":false`)

		own := a.ownGatewayToken()
		wrongSignature := user.Access[:strings.LastIndex(user.Access, ".")] + own[strings.LastIndex(own, "."):]
		s.want("a wrong signature", s.bearer("/oauth/userinfo", wrongSignature), 401, "invalid_token")

		s.want("revocation", a.post("/oauth/revoke", "token", own), 200, "")
		s.want("a revoked token", a.post("/oauth/introspect", "token", own), 200, `"active":false`)

		time.Sleep(30 * time.Minute)
		s.want("an expired token", s.bearer("/oauth/userinfo", user.Access), 401, "invalid_token")
		s.want("its successor", s.bearer("/oauth/userinfo", s.tokens(a.refresh(user)).Access), 200, rosa)
	})
}

func TestGatewayTokenOfARevokedKey(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		g := s.newStockVerifier()
		old := a.ownGatewayToken()
		g.admit(old)
		s.check(s.operator.Identity.RevokeSigningKey(t.Context(), &pb.RevokeSigningKeyRequest{Id: proved(t, s.Credential(rosa).Token).Key}))
		time.Sleep(2 * time.Second)
		g.admit(a.ownGatewayToken())
		g.wantRefused("the token of a revoked key", old)
		s.want("introspection", a.post("/oauth/introspect", "token", old), 200, `"active":false`)
	})
}

// cachedKeys is a response of jwks_uri in a gateway's cache.
type cachedKeys struct {
	ids     []string
	expires time.Time
}

func (s *openIDSite) fetchKeys() cachedKeys {
	s.t.Helper()
	got := s.backend.send("/oauth/jwks", nil)
	var set jose.JSONWebKeySet
	s.check(nil, json.Unmarshal(got.body, &set))
	cached := cachedKeys{expires: time.Now()}
	for _, key := range set.Keys {
		if key.Algorithm != "RS256" {
			s.t.Errorf("got a key for %s, want only RS256", key.Algorithm)
		}
		cached.ids = append(cached.ids, key.KeyID)
	}
	if control := got.header.Get("Cache-Control"); control != "no-store" {
		var seconds int
		s.check(fmt.Sscanf(control, "public, max-age=%d", &seconds))
		cached.expires = cached.expires.Add(time.Duration(seconds) * time.Second)
	}
	return cached
}

func TestCachedKeysNeverLackTheSigner(t *testing.T) {
	testProviderWithRotation(t, rotation, func(t *testing.T, s *openIDSite) {
		cached := []cachedKeys{s.fetchKeys()} // without a client, there are no keys yet
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		signers := make(map[string]bool)
		var longest time.Duration
		for range 17 {
			signer := s.headerOf(a.ownGatewayToken()).KeyID
			signers[signer] = true
			for _, set := range cached {
				if time.Now().Before(set.expires) && !slices.Contains(set.ids, signer) {
					t.Fatalf("a set that is fresh for another %s lacks the key that signs", time.Until(set.expires))
				}
			}
			newest := s.fetchKeys()
			cached = append(cached, newest)
			longest = max(longest, time.Until(newest.expires))
			time.Sleep(time.Minute)
		}
		if len(signers) != 2 || longest != 5*time.Minute {
			t.Errorf("got %d signers and a cache lifetime of up to %s, want 2 and 5m", len(signers), longest)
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

		plain := a.session("scope", "acquired offline_access")
		s.newStockVerifier().wantRefused("a token without the scope", plain.Access)
		wider := a.post("/oauth/token", "grant_type", "refresh_token", "refresh_token", plain.Refresh, "scope", "acquired acquired.gateway")
		s.want("a wider refresh", wider, 400, "invalid_scope")
	})
}
