//go:build !quick

package clustertest

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"html"
	"maps"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

const (
	wiki     = "/workload/wiki"
	wikiBack = "https://wiki.test/back?site=1"
	// The example of RFC 7636.
	pkceVerifier  = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"
	pkceChallenge = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM"
)

// openIDSite is a cluster in which rosa, a member of physics, is logged in to the console on node1.
// Clients call node2.
type openIDSite struct {
	*servertest.Cluster
	t           *testing.T
	certificate *tls.Certificate
	operator    *client.Client
	user        *browser
	backend     *browser
}

func testProvider(t *testing.T, test func(*testing.T, *openIDSite)) {
	testProviderWithRotation(t, 0, test)
}

// testProviderWithRotation is testProvider with keys that sign for the given time, or 0 for the default.
func testProviderWithRotation(t *testing.T, keyRotation time.Duration, test func(*testing.T, *openIDSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &openIDSite{t: t, certificate: webCertificate(t)}
		s.Cluster = servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			c.Timing = server.Timing{Heartbeat: 10 * time.Second, Commit: 400 * time.Millisecond} // few messages in many minutes
			c.Timing.KeyRotation = keyRotation
			c.HTTPS = &server.HTTPSConfig{Listen: c.Node + ":7404", URL: console, Certificate: s.certificate}
		}})
		s.operator = s.Dial()
		s.Make(rosa, "/user/manager")
		s.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		s.check(s.operator.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/manager", Members: []string{rosa}}))
		s.check(s.operator.Notify.SetContact(t.Context(), &pb.SetContactRequest{Principal: rosa, Email: new("rosa@example.org"), DisplayName: new("Rosa L")}))
		s.check(s.operator.Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}))
		s.user, s.backend = newBrowser(t, s.Cluster, "node1", s.certificate), newBrowser(t, s.Cluster, "node2", s.certificate)
		s.login()
		test(t, s)
	})
}

func (s *openIDSite) check(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *openIDSite) login() {
	s.t.Helper()
	s.user.want("the login", s.user.login(rosa, rosasWords, "", "/"), 303, "/")
}

// application is a registered client.
type application struct {
	*openIDSite
	id, secret string
}

// register creates a workload with wikiBack as its redirect URL, and all projects as its groups.
func (s *openIDSite) register(settings *pb.ClientSettings) application {
	s.t.Helper()
	s.Make(settings.Id)
	return s.put(settings, false)
}

func (s *openIDSite) put(settings *pb.ClientSettings, newSecret bool) application {
	s.t.Helper()
	settings.Redirects, settings.Groups = append(settings.Redirects, wikiBack), []string{"/role/in"}
	res, err := s.operator.Oauth.PutClient(s.t.Context(), &pb.PutClientRequest{Client: settings, NewSecret: newSecret, Replace: true})
	s.check(res, err)
	return application{s, res.ClientId, res.ClientSecret}
}

// valuesWith returns a copy of the values with names and values in pairs. An empty value removes the name.
func valuesWith(values url.Values, pairs ...string) url.Values {
	values = maps.Clone(values)
	for i := 0; i < len(pairs); i += 2 {
		if values.Set(pairs[i], pairs[i+1]); pairs[i+1] == "" {
			values.Del(pairs[i])
		}
	}
	return values
}

func (a application) request(pairs ...string) string {
	return "/oauth/authorize?" + valuesWith(url.Values{
		"client_id": {a.id}, "redirect_uri": {wikiBack}, "response_type": {"code"}, "state": {"a b"},
		"scope": {"openid email profile groups offline_access"}, "code_challenge": {pkceChallenge}, "code_challenge_method": {"S256"},
	}, pairs...).Encode()
}

var hiddenRequest = regexp.MustCompile(`name="request" value="([^"]*)"`)

// answer submits the form of a consent or logout page.
func (s *openIDSite) answer(page reply, address, answer string, headers ...string) reply {
	s.t.Helper()
	found := hiddenRequest.FindSubmatch(page.body)
	if found == nil {
		s.t.Fatalf("got %v %s, want a page that asks", page, page.header.Get("Location"))
	}
	return s.user.send(address, url.Values{"request": {html.UnescapeString(string(found[1]))}, "answer": {answer}}, headers...)
}

// code returns an authorization code, and consents if it is asked to.
func (a application) code(pairs ...string) string {
	a.t.Helper()
	got := a.user.send(a.request(pairs...), nil)
	if got.status == 200 {
		got = a.answer(got, "/oauth/consent", "allow")
	}
	back, _ := url.Parse(got.header.Get("Location"))
	if q := back.Query(); q.Get("code") == "" || q.Get("state") != "a b" || q.Get("iss") != console || q.Get("site") != "1" {
		a.t.Fatalf("got %v %s, want a code", got, back)
	}
	return back.Query().Get("code")
}

// post sends a form with the client's secret in the header, or else with its id in the form.
func (a application) post(address string, pairs ...string) reply {
	a.t.Helper()
	if a.secret == "" {
		return a.backend.send(address, valuesWith(url.Values{"client_id": {a.id}}, pairs...))
	}
	basic := base64.StdEncoding.EncodeToString([]byte(url.QueryEscape(a.id) + ":" + a.secret))
	return a.backend.send(address, valuesWith(url.Values{}, pairs...), "Authorization", "Basic "+basic)
}

func (a application) redeem(code string, pairs ...string) reply {
	a.t.Helper()
	return a.post("/oauth/token", append([]string{"grant_type", "authorization_code", "code", code, "redirect_uri", wikiBack, "code_verifier", pkceVerifier}, pairs...)...)
}

func (a application) refresh(of tokens) reply {
	a.t.Helper()
	return a.post("/oauth/token", "grant_type", "refresh_token", "refresh_token", of.Refresh)
}

type tokens struct {
	Access     string `json:"access_token"`
	Refresh    string `json:"refresh_token"`
	ID         string `json:"id_token"`
	DeviceCode string `json:"device_code"`
	UserCode   string `json:"user_code"`
}

func (s *openIDSite) tokens(got reply) (t tokens) {
	s.t.Helper()
	if err := json.Unmarshal(got.body, &t); err != nil || got.status != 200 {
		s.t.Fatalf("got %v, want tokens", got)
	}
	return t
}

// session runs the whole code flow.
func (a application) session(pairs ...string) tokens {
	a.t.Helper()
	return a.tokens(a.redeem(a.code(pairs...)))
}

func (s *openIDSite) bearer(address, token string) reply {
	s.t.Helper()
	return s.backend.send(address, nil, "Authorization", "Bearer "+token)
}

func (s *openIDSite) want(what string, got reply, status int, says string) {
	s.t.Helper()
	s.user.want(what, got, status, says)
}

// idClaims verifies an ID token with the published keys, and returns its claims and its key's id.
func (s *openIDSite) idClaims(token string) (claims map[string]any, keyID string) {
	s.t.Helper()
	var keys jose.JSONWebKeySet
	published := s.user.send("/oauth/jwks", nil).body
	s.check(nil, json.Unmarshal(published, &keys))
	if strings.Contains(string(published), `"d"`) {
		s.t.Fatal("a private key is published")
	}
	signed, err := jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{jose.RS256})
	s.check(signed, err)
	payload, err := signed.Verify(keys)
	s.check(payload, err)
	s.check(nil, json.Unmarshal(payload, &claims))
	return claims, signed.Signatures[0].Header.KeyID
}
