//go:build !quick

package clustertest

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/google/go-cmp/cmp"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestOpenIDAuthorizationRequests(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki})
		public := s.register(&pb.ClientSettings{Id: "/workload/app", Public: true, Trusted: true, Redirects: []string{"http://127.0.0.1/back"}})
		s.want("an unknown client", s.user.send(a.request("client_id", "/workload/none"), nil), 400, "not registered")
		for _, address := range []string{
			"", "https://other.test/back?site=1", "https://wiki.test/other?site=1", "https://wiki.test:8443/back?site=1", "https://wiki.test/back",
			"https://wiki.test@other.test/back?site=1", "https://wiki.test/a/../back?site=1", wikiBack + "#a", "http://wiki.test/back?site=1",
		} {
			s.want(address, s.user.send(a.request("redirect_uri", address), nil), 400, "not registered")
		}
		s.want("another loopback port", s.user.send(public.request("redirect_uri", "http://127.0.0.1:4711/back"), nil), 303, "127.0.0.1:4711/back?code=")
		s.want("another loopback path", s.user.send(public.request("redirect_uri", "http://127.0.0.1:4711/other"), nil), 400, "not registered")
		for request, want := range map[string]string{
			public.request("code_challenge", "", "code_challenge_method", ""): "invalid_request",
			a.request("code_challenge_method", "plain"):                       "invalid_request",
			a.request() + "&scope=openid":                                     "invalid_request",
			a.request("nonce", "\xff"):                                        "invalid_request",
			a.request("response_type", "token"):                               "unsupported_response_type",
			a.request("scope", "openid acquired"):                             "invalid_scope",
			a.request("scope", "email"):                                       "invalid_scope",
			a.request("prompt", "none"):                                       "consent_required",
		} {
			s.want(request, s.user.send(request, nil), 303, wikiBack+"&error="+want)
		}
		s.want("no login, silently", s.backend.send(a.request("prompt", "none"), nil), 303, "error=login_required")
		s.want("no login", s.backend.send(a.request(), nil), 303, "/login?next=%2Foauth%2Fauthorize")
		s.want("a posted request", s.user.send("/oauth/authorize", url.Values{"state": {"a"}}, "Sec-Fetch-Site", "cross-site"), 303, "/oauth/authorize?state=a")

		page := s.user.send(a.request(), nil)
		s.want("the consent page", page, 200, "See your e-mail address")
		s.want("consent by another site", s.answer(page, "/oauth/consent", "allow", "Sec-Fetch-Site", "cross-site"), 403, "another site")
		s.want("a denial", s.answer(page, "/oauth/consent", "deny"), 303, "error=access_denied")
		a.session("scope", "openid email")
		s.want("remembered consent", s.user.send(a.request("scope", "openid", "prompt", "none"), nil), 303, "code=")
		s.want("more scopes", s.user.send(a.request(), nil), 200, "Allow")

		time.Sleep(time.Minute)
		for _, demand := range [][]string{{"prompt", "login"}, {"max_age", "0"}} {
			time.Sleep(5 * time.Second)
			login, _ := url.Parse(s.user.send(public.request(demand...), nil).header.Get("Location"))
			s.want("an old login", s.user.send(login.Query().Get("next"), nil), 303, "/login?again=")
			s.login()
			s.want("a new login", s.user.send(login.Query().Get("next"), nil), 303, "code=")
		}
	})
}

func TestOpenIDCodes(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a, other := s.register(&pb.ClientSettings{Id: wiki}), s.register(&pb.ClientSettings{Id: "/workload/a+b"})
		code := a.code("nonce", "n")
		s.want("a wrong secret", application{s, wiki, other.secret}.redeem(code), 401, "invalid_client")
		s.want("no secret", application{s, wiki, ""}.redeem(code), 401, "invalid_client")
		s.want("another client", other.redeem(code), 400, "invalid_grant")
		s.want("a wrong verifier", a.redeem(code, "code_verifier", strings.ToLower(pkceVerifier)), 400, "invalid_grant")
		s.want("no verifier", a.redeem(code, "code_verifier", ""), 400, "invalid_grant")
		s.want("a wrong address", a.redeem(code, "redirect_uri", "https://wiki.test/"), 400, "invalid_grant")
		s.want("token exchange", a.post("/oauth/token", "grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"), 400, "unsupported_grant_type")

		got := s.tokens(application{s, wiki, ""}.redeem(code, "client_secret", a.secret))
		claims, _ := s.idClaims(got.ID)
		now := float64(time.Now().Unix())
		if claims["sub"] == "" || claims["exp"].(float64) <= now || claims["iat"].(float64) > now || claims["auth_time"].(float64) > now {
			t.Errorf("the ID token has %v at %v", claims, now)
		}
		want := map[string]any{
			"iss": console, "aud": wiki, "nonce": "n", "preferred_username": rosa, "username": "rosa", "name": "Rosa L", "email": "rosa@example.org",
			"groups": []any{"/role/in/physics/+member", "physics"},
			"sub":    claims["sub"], "exp": claims["exp"], "iat": claims["iat"], "auth_time": claims["auth_time"],
		}
		if diff := cmp.Diff(want, claims); diff != "" {
			t.Errorf("the ID token (-want +got):\n%s", diff)
		}
		s.want("userinfo", s.bearer("/oauth/userinfo", got.Access), 200, `"physics"`)
		for _, token := range []string{got.ID, got.Access, got.Refresh, code} {
			s.want("a token at the API", s.bearer("/v1/identity/whoami", token), 401, "")
		}
		for _, token := range []string{got.ID, got.Refresh, code, s.Credential(rosa).Token} {
			s.want("no access token", s.bearer("/oauth/userinfo", token), 401, "invalid_token")
		}
		s.want("the code again", a.redeem(code), 400, "invalid_grant")
		s.want("the session of a reused code", s.bearer("/oauth/userinfo", got.Access), 401, "invalid_token")

		code = a.code("code_challenge", "", "code_challenge_method", "", "scope", "openid")
		s.want("a verifier without a challenge", a.redeem(code), 400, "invalid_grant")
		got = s.tokens(a.redeem(code, "code_verifier", ""))
		if claims, _ := s.idClaims(got.ID); got.Refresh != "" || claims["email"] != nil || claims["groups"] != nil || claims["name"] != nil {
			t.Errorf("the scope openid gave %v, and the refresh token %q", claims, got.Refresh)
		}

		code = a.code()
		time.Sleep(time.Minute)
		s.want("an old code", a.redeem(code), 400, "expired")
	})
}

func TestOpenIDCodeIsRedeemedOnceInTheCluster(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki})
		a.session()
		code := a.code()
		var all sync.WaitGroup
		replies := make([]reply, 30)
		for i := range replies {
			at := *s
			at.backend = newBrowser(t, s.Cluster, s.IDs()[i%3], s.certificate)
			all.Go(func() { replies[i] = application{&at, a.id, a.secret}.redeem(code) })
		}
		all.Wait()
		// The winner may find its grant revoked by the others before it has its tokens.
		reused := 0
		for _, got := range replies {
			if strings.Contains(string(got.body), "the authorization code has already been used") {
				reused++
			}
		}
		if reused != len(replies)-1 {
			t.Errorf("%d of %d were refused as a reuse, want all but one: %v", reused, len(replies), replies)
		}
	})
}

func TestOpenIDRefresh(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a, other := s.register(&pb.ClientSettings{Id: wiki}), s.register(&pb.ClientSettings{Id: "/workload/other"})
		first := a.session()
		s.want("another client", other.refresh(first), 400, "invalid_grant")
		s.want("more scopes", a.post("/oauth/token", "grant_type", "refresh_token", "refresh_token", first.Refresh, "scope", "acquired"), 400, "invalid_scope")
		second := s.tokens(a.refresh(first))
		if again := s.tokens(a.refresh(first)); again.Refresh != second.Refresh || first.Refresh == second.Refresh {
			t.Error("want a new refresh token, and the same one for a retry")
		}

		// The keys are replaced, and she leaves the project.
		_, before := s.idClaims(second.ID)
		keys, err := s.operator.Identity.SigningKeys(t.Context(), &pb.SigningKeysRequest{})
		s.check(keys, err)
		s.check(s.operator.Identity.RevokeSigningKey(t.Context(), &pb.RevokeSigningKeyRequest{Id: keys.Keys[0].Id}))
		s.check(s.operator.Project.RemoveMember(t.Context(), &pb.RemoveMemberRequest{Project: "/project/physics", Principal: rosa}))
		time.Sleep(2 * time.Second)
		third := s.tokens(a.refresh(second))
		if claims, key := s.idClaims(third.ID); key == before || len(claims["groups"].([]any)) != 0 || strings.Contains(string(s.user.send("/oauth/jwks", nil).body), before) {
			t.Errorf("got %v signed by %s, want no groups and only another key", claims, key)
		}
		s.want("an old refresh token", a.refresh(first), 400, "invalid_grant")
		s.want("the newest one after that", a.refresh(third), 400, "revoked")

		s.login()
		first = a.session()
		s.tokens(a.refresh(first))
		time.Sleep(61 * time.Second)
		s.want("a late retry", a.refresh(first), 400, "invalid_grant")
	})
}

func TestOpenIDRefreshNarrowsScopes(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		got := a.session("scope", "openid email acquired offline_access")
		for _, scope := range []string{"openid", "openid acquired.read"} {
			got = s.tokens(a.post("/oauth/token", "grant_type", "refresh_token", "refresh_token", got.Refresh, "scope", scope))
			s.want("introspection", a.post("/oauth/introspect", "token", got.Access), 200, `"scope":"`+scope+`"`)
			info := s.bearer("/oauth/userinfo", got.Access)
			if claims, _ := s.idClaims(got.ID); claims["email"] != nil || info.status != 200 || strings.Contains(string(info.body), "email") {
				t.Errorf("the scope %s gave the ID token %v and the userinfo %v", scope, claims, info)
			}
			if calls := s.bearer("/v1/identity/whoami", got.Access).status == 200; calls != (scope != "openid") {
				t.Errorf("the token with the scope %s calls the API: %t", scope, calls)
			}
		}
		s.want("the next refresh", a.refresh(got), 200, `"scope":"openid email offline_access acquired"`)
	})
}

func TestOpenIDReadOnlyTokens(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki})
		s.want("a client without --api", s.user.send(a.request("scope", "acquired.read"), nil), 303, "error=invalid_scope")
		a = s.put(&pb.ClientSettings{Id: wiki, Api: true}, false)
		s.want("another narrow scope", s.user.send(a.request("scope", "openid acquired.ledger"), nil), 303, "error=invalid_scope")
		s.want("the consent page", s.user.send(a.request("scope", "acquired.read"), nil), 200, "Read everything")
		got := a.session("scope", "acquired.read offline_access")
		s.want("a wider refresh", a.post("/oauth/token", "grant_type", "refresh_token", "refresh_token", got.Refresh, "scope", "acquired"), 400, "invalid_scope")

		ctx, leave := t.Context(), &pb.RemoveMemberRequest{Project: "/project/physics", Principal: rosa}
		own := s.tokens(a.post("/oauth/token", "grant_type", "client_credentials", "scope", "acquired.read"))
		for _, token := range []string{got.Access, own.Access} {
			c := s.DialConfig(s.Bearer(token))
			s.check(c.Identity.Whoami(ctx, &pb.WhoamiRequest{}))
			s.check(c.Usage.SlurmJobs(ctx, &pb.SlurmJobsRequest{}))
			_, write := c.Project.RemoveMember(ctx, leave)
			_, delegate := c.Identity.Delegate(ctx, &pb.DelegateRequest{})
			_, upload := c.Drive.SignUpload(ctx, &pb.SignUploadRequest{})
			for i, err := range []error{write, delegate, upload} {
				if !errors.Is(err, fault.Denied) || !strings.Contains(err.Error(), "read-only") {
					t.Errorf("call %d: got %v, want it denied", i, err)
				}
			}
		}
		s.want("a write over REST", s.backend.send("/v1/project/remove-member", url.Values{}, "Authorization", "Bearer "+got.Access, "Content-Type", "application/json"), 403, "read-only")
		s.check(s.DialConfig(s.Bearer(a.session("scope", "acquired").Access)).Project.RemoveMember(ctx, leave))
	})
}

func TestOpenIDRevocation(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		ctx := t.Context()
		for i, revoke := range []func(a application, got tokens){
			func(a application, got tokens) { a.post("/oauth/revoke", "token", got.Refresh) },
			func(a application, got tokens) { a.post("/oauth/revoke", "token", got.Access) },
			func(a application, _ tokens) { s.user.send("/me/consents", url.Values{"client": {a.id}}) },
			func(a application, _ tokens) { s.put(&pb.ClientSettings{Id: a.id, Api: true}, true) },
			func(a application, _ tokens) { s.put(&pb.ClientSettings{Id: a.id}, false) },
			func(a application, _ tokens) {
				s.check(s.operator.Oauth.RemoveClient(ctx, &pb.RemoveClientRequest{Id: a.id}))
				s.put(&pb.ClientSettings{Id: a.id, Api: true}, false)
			},
			func(a application, _ tokens) {
				s.Change(&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: a.id}}})
				s.register(&pb.ClientSettings{Id: a.id, Api: true})
			},
			func(a application, _ tokens) {
				s.check(s.operator.Identity.Revoke(ctx, &pb.RevokeRequest{Principal: a.id}))
			},
			func(a application, _ tokens) {
				s.check(s.operator.Identity.Disable(ctx, &pb.DisableRequest{Principal: a.id}))
			},
			func(_ application, got tokens) {
				inspected, err := s.operator.Identity.Inspect(client.WithRead(ctx, client.Latest), &pb.InspectRequest{Token: got.Access})
				s.check(inspected, err)
				s.check(s.operator.Identity.Revoke(ctx, &pb.RevokeRequest{Principal: rosa, Session: inspected.Session}))
			},
			func(application, tokens) {
				s.check(s.operator.Identity.Revoke(ctx, &pb.RevokeRequest{Principal: rosa}))
				s.login()
			},
			func(application, tokens) {
				wait(t, time.Second) // the time of a login is kept to the second
				s.check(s.operator.Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}))
				time.Sleep(2 * time.Second)
				s.login()
			},
			func(application, tokens) {
				s.check(s.operator.Identity.Disable(ctx, &pb.DisableRequest{Principal: rosa}))
			},
		} {
			a := s.register(&pb.ClientSettings{Id: fmt.Sprint(wiki, i), Api: true})
			got := a.session("scope", "openid acquired offline_access")
			s.want(fmt.Sprint("before revocation ", i), s.bearer("/v1/identity/whoami", got.Access), 200, rosa)
			revoke(a, got)
			s.want(fmt.Sprint("userinfo after revocation ", i), s.bearer("/oauth/userinfo", got.Access), 401, "invalid_token")
			s.want(fmt.Sprint("the API after revocation ", i), s.bearer("/v1/identity/whoami", got.Access), 401, "")
			if refreshed := a.refresh(got); refreshed.status != 400 && refreshed.status != 401 {
				t.Errorf("a refresh after revocation %d: %v", i, refreshed)
			}
		}
	})
}

func TestOpenIDRevokingAnApplicationVoidsItsCodes(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Device: true})
		approve := func() (poll func() reply) {
			begun := s.tokens(a.post("/oauth/device"))
			s.user.send("/device", url.Values{"code": {begun.UserCode}, "answer": {"approve"}})
			return func() reply {
				return a.post("/oauth/token", "grant_type", "urn:ietf:params:oauth:grant-type:device_code", "device_code", begun.DeviceCode)
			}
		}
		a.session()
		code, poll := a.code(), approve()
		s.user.send("/me/consents", url.Values{"client": {a.id}})
		s.want("the consent is asked again", s.user.send(a.request(), nil), 200, "Allow")
		a.session()
		s.want("an earlier code", a.redeem(code), 400, "invalid_grant")
		s.want("an earlier device code", poll(), 400, "invalid_grant")
		s.tokens(approve()())
	})
}

func TestOpenIDIntrospectionAndLogout(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, LogoutRedirects: []string{"https://wiki.test/bye"}})
		other, public := s.register(&pb.ClientSettings{Id: "/workload/other"}), s.register(&pb.ClientSettings{Id: "/workload/app", Public: true})
		online, offline := a.session("scope", "openid"), a.session()
		for _, address := range []string{"/oauth/introspect", "/oauth/revoke"} {
			s.want("a stranger", s.backend.send(address, url.Values{"token": {online.Access}}), 401, "invalid_client")
		}
		s.want("a public client", public.post("/oauth/introspect", "token", online.Access), 401, "invalid_client")
		s.want("another client", other.post("/oauth/introspect", "token", online.Access), 200, `{"active":false}`)
		s.want("another client's revocation", other.post("/oauth/revoke", "token", online.Access), 200, "")
		s.want("rubbish", a.post("/oauth/revoke", "token", "rubbish"), 200, "")
		s.want("its own token", a.post("/oauth/introspect", "token", online.Access), 200, `"active":true`)

		page := s.user.send("/oauth/logout?post_logout_redirect_uri=https://wiki.test/bye&state=s&id_token_hint="+online.ID, nil)
		s.want("a logout by another site", s.answer(page, "/oauth/logout/confirm", "", "Sec-Fetch-Site", "cross-site"), 403, "another site")
		s.want("still logged in", s.user.send("/me", nil), 200, "Revoke wiki")
		s.want("the logout", s.answer(page, "/oauth/logout/confirm", ""), 303, "https://wiki.test/bye?state=s")
		page = s.user.send("/oauth/logout?post_logout_redirect_uri=https://other.test/&client_id="+wiki, nil)
		if to := s.answer(page, "/oauth/logout/confirm", "").header.Get("Location"); to != "/login" {
			t.Errorf("a logout to a foreign address leads to %s", to)
		}
		s.want("a token after the logout", a.post("/oauth/introspect", "token", online.Access), 200, `{"active":false}`)
		s.want("offline access after the logout", a.post("/oauth/introspect", "token", offline.Access), 200, `"active":true`)
		time.Sleep(30 * time.Minute)
		s.want("an old access token", a.post("/oauth/introspect", "token", offline.Access), 200, `{"active":false}`)
		s.tokens(a.refresh(offline))
	})
}

// TestOpenIDAccessTokensCreateNoCredentials: whatever a client could create would outlive the consent.
func TestOpenIDAccessTokensCreateNoCredentials(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		s.Clause("/", "View")
		s.Clause("/user", "VouchFor")
		a := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		got := a.session("scope", "acquired")
		s.want("userinfo without openid", s.bearer("/oauth/userinfo", got.Access), 403, "insufficient_scope")
		c, ctx := s.DialConfig(s.Bearer(got.Access)), t.Context()
		login, err := c.Identity.AskLogin(ctx, &pb.AskLoginRequest{Label: "laptop"})
		s.check(login, err)
		_, approve := c.Identity.AnswerLogin(ctx, &pb.AnswerLoginRequest{Code: login.Code})
		_, key := c.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: rosa, ExpiresUnixNanos: time.Now().Add(time.Minute).UnixNano()})
		_, vouch := c.Identity.Vouch(ctx, &pb.VouchRequest{Subject: "/user/manager"})
		_, password := c.Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: rosa, Current: rosasWords, Password: rosasWords + "!"})
		for i, err := range []error{approve, key, vouch, password} {
			if !errors.Is(err, fault.Denied) || !strings.Contains(err.Error(), "OpenID client") {
				t.Errorf("call %d: got %v, want it denied", i, err)
			}
		}
		cookie := func(token string) string { return (&http.Cookie{Name: "__Host-acquired", Value: token}).String() }
		s.want("the token as a login", s.backend.send(a.request(), nil, "Cookie", cookie(got.Access)), 303, "/login?")
		s.want("a vouched login", s.backend.send(a.request("scope", "acquired"), nil, "Cookie", cookie(s.Credential(rosa).Token)), 303, "error=access_denied")
	})
}

func TestOpenIDDeviceFlow(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a, other := s.register(&pb.ClientSettings{Id: "/workload/tool", Public: true, Device: true}), s.register(&pb.ClientSettings{Id: wiki, Device: true})
		begin := func() tokens { return s.tokens(a.post("/oauth/device", "scope", "openid offline_access")) }
		poll := func(by application, of tokens) reply {
			return by.post("/oauth/token", "grant_type", "urn:ietf:params:oauth:grant-type:device_code", "device_code", of.DeviceCode)
		}
		s.want("a client without the flow", s.register(&pb.ClientSettings{Id: "/workload/plain"}).post("/oauth/device"), 400, "unauthorized_client")
		approved, denied, ignored := begin(), begin(), begin()
		s.want("before the answer", poll(a, approved), 400, "authorization_pending")
		page := s.user.send("/device?code="+approved.UserCode, nil)
		s.want("the client on the page", page, 200, "/workload/tool")
		s.want("the scopes on the page", page, 200, "up to 30 days")
		s.user.send("/device", url.Values{"code": {approved.UserCode}, "answer": {"approve"}})
		s.user.send("/device", url.Values{"code": {denied.UserCode}, "answer": {"deny"}})
		s.want("after a denial", poll(a, denied), 400, "access_denied")
		s.want("another client", poll(other, approved), 400, "invalid_grant")
		if _, err := s.operator.Identity.TakeLogin(t.Context(), &pb.TakeLoginRequest{Secret: approved.DeviceCode}); !errors.Is(err, fault.Unauthenticated) {
			t.Errorf("the device code as a login of the command line: got %v", err)
		}
		got := s.tokens(poll(a, approved))
		s.want("userinfo", s.bearer("/oauth/userinfo", got.Access), 200, rosa)
		s.tokens(poll(a, approved)) // as after a lost response
		time.Sleep(61 * time.Second)
		s.want("a late poll", poll(a, approved), 400, "invalid_grant")

		for range 14 { // the approved login no longer counts
			begin()
		}
		s.want("a 17th waiting login from one address", a.post("/oauth/device"), 429, "")
		time.Sleep(10 * time.Minute)
		s.want("after 10 minutes", poll(a, ignored), 400, "expired_token")
		s.tokens(a.refresh(got))
	})
}

func TestOpenIDClientCredentials(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		grant := []string{"grant_type", "client_credentials"}
		a := s.register(&pb.ClientSettings{Id: wiki})
		s.want("whoami", s.bearer("/v1/identity/whoami", s.tokens(a.post("/oauth/token", grant...)).Access), 200, wiki)
		s.want("a public client", s.register(&pb.ClientSettings{Id: "/workload/app", Public: true}).post("/oauth/token", grant...), 400, "unauthorized_client")
		if s.put(&pb.ClientSettings{Id: wiki, Trusted: true}, false).secret != a.secret {
			t.Error("new settings changed the secret")
		}

		public, private, _ := ed25519.GenerateKey(nil)
		der, _ := x509.MarshalPKIXPublicKey(public)
		keys := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
		keyed := s.put(&pb.ClientSettings{Id: wiki, Keys: string(keys), Algorithm: "EdDSA"}, false)
		assert := func(method jwt.SigningMethod, key any, audience, id string) func() reply {
			signed, err := jwt.NewWithClaims(method, jwt.MapClaims{"iss": wiki, "sub": wiki, "aud": audience, "jti": id, "exp": time.Now().Unix() + 60}).SignedString(key)
			s.check(signed, err)
			return func() reply {
				return keyed.post("/oauth/token", "grant_type", "client_credentials", "client_id", "",
					"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer", "client_assertion", signed)
			}
		}
		good := assert(jwt.SigningMethodEdDSA, private, console+"/oauth/token", "1")
		s.tokens(good())
		for what, got := range map[string]reply{
			"the assertion again":    good(),
			"another audience":       assert(jwt.SigningMethodEdDSA, private, "https://other.test", "2")(),
			"no signature":           assert(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, console, "3")(),
			"HS256 with its key":     assert(jwt.SigningMethodHS256, keys, console, "4")(),
			"no assertion":           keyed.post("/oauth/token", grant...),
			"the secret that it had": a.post("/oauth/token", grant...),
		} {
			s.want(what, got, 401, "invalid_client")
		}

		for _, bad := range []*pb.ClientSettings{
			nil, {Id: rosa}, {Id: wiki, Public: true}, {Id: wiki, Keys: string(keys), Algorithm: "HS256"}, {Id: wiki, Groups: []string{"/project"}},
			{Id: wiki, Redirects: []string{"http://wiki.test/"}}, {Id: wiki, Redirects: []string{"https://*.wiki.test/"}}, {Id: wiki, Redirects: []string{"/back"}},
		} {
			if _, err := s.operator.Oauth.PutClient(t.Context(), &pb.PutClientRequest{Client: bad}); !errors.Is(err, fault.Invalid) {
				t.Errorf("%v: got %v, want invalid", bad, err)
			}
		}
	})
}
