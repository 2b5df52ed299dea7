package sso

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	"acquired/proto/fault"
)

// openID is a site with an OpenID provider.
type openID struct {
	*site
	provider *estate.Server
}

func startOpenID(t testing.TB, s *site) openID {
	o := openID{s, estate.New(t)}
	if err := os.Symlink(nodeModules(t), filepath.Join(o.provider.Dir, "node_modules")); err != nil {
		t.Fatal(err)
	}
	o.start()
	return o
}

func (o openID) start() {
	o.provider.Start("openid.sh", o.console+"/login/sso/callback", o.console+"/login/other/callback")
}

func (o openID) put(name string, more ...string) {
	o.t.Helper()
	o.succeeds(o.console+"/login/"+name+"/callback", "app-secret\n", withFlags([]string{
		"identity", "source", "put", name, "--openid", o.provider.Getenv("ISSUER"), "--client", "app", "--secret-file", "-", "--into", "/user/uni",
		"--replace",
	}, more...)...)
}

func (o openID) setClaims(user string, claims map[string]any) {
	writeJSON(o.t, filepath.Join(o.provider.Dir, "claims.json"), map[string]any{user: claims})
}

// authorize logs in and consents at the provider that the address leads to.
func (b *browser) authorize(address, user string) page {
	b.t.Helper()
	return b.submit(b.submit(b.open(address), "login", user, "password", "any"))
}

func (o openID) login(source, user string) (*browser, page) {
	o.t.Helper()
	b := o.newBrowser()
	return b, b.authorize(o.console+"/login/"+source, user)
}

func (o openID) wantLogin(user, principal string) *browser {
	o.t.Helper()
	b, p := o.login("sso", user)
	b.wantSession(p, principal)
	return b
}

func (o openID) wantRefused(user, pattern string) {
	o.t.Helper()
	b, p := o.login("sso", user)
	b.wantRefusal(p, pattern)
}

// callback returns the address to which the provider sends the browser back, without opening it.
func (o openID) callback(b *browser, user string) string {
	b.stopAt = "/callback"
	defer func() { b.stopAt = "" }()
	return b.authorize(o.console+"/login/sso", user).url.String()
}

// TestOpenID follows one provider through its changes. Each step builds on the previous ones.
func TestOpenID(t *testing.T) {
	t.Parallel()
	estate.Need(t, "node")
	s := startSite(t, 3)
	o, other := startOpenID(t, s), startOpenID(t, s)
	steps(t, s,
		step{"login times", o.loginTimes}, step{"requirements", o.requirements}, step{"local passwords", o.localPasswords},
		step{"without userinfo", o.withoutUserinfo}, step{"two tabs", o.twoTabs},
		step{"idle users", other.idleUsers},
		step{"existing users", o.existingUsers}, step{"new users and groups", o.newUsers},
		step{"Chromium", func() { o.chromium("rosa", "any", rosa, "Log in with University") }},
		step{"replays", o.replays}, step{"invalid tokens", o.invalidTokens}, step{"namesakes", func() { o.namesakes(other) }},
		step{"try", o.trial}, step{"secrets", o.secrets}, step{"new keys", o.newKeys}, step{"provider down", o.down},
	)
}

func (o openID) existingUsers() {
	o.put("sso", "--contact", "help@example.org")
	o.wantRefused("rosa", "no account here: ask help@example.org")
	o.Run("identity", "create", rosa)
	o.wantRefused("rosa", "a name alone does not open it")
	o.Run("user", "change", rosa, "--email", "rosa@example.org")
	o.wantLogin("rosa", rosa)

	o.setClaims("mallory", map[string]any{"preferred_username": "rosa", "email": "rosa@example.org"})
	o.wantRefused("mallory", "belongs to another account")
	o.setClaims("rosa", map[string]any{"preferred_username": "rosa.new"})
	o.wantLogin("rosa", rosa)

	o.Run("identity", "disable", rosa)
	o.wantRefused("rosa", "is disabled")
	o.Run("identity", "enable", rosa)
}

func (o openID) newUsers() {
	const ana = "/user/uni/ana"
	o.put("sso", "--create")
	o.wantLogin("ana", ana)
	o.wantRoles(ana, "")
	o.put("sso", "--create", "--title", "University", "--by", "/workload/uni", "--member", "{p}=/project/{p}")
	o.wantLogin("ana", ana)
	o.wantRoles(ana, inPhysics)
	o.setClaims("ana", map[string]any{"groups": []string{}})
	o.wantLogin("ana", ana)
	o.wantRoles(ana, "")
}

func (o openID) replays() {
	b := o.newBrowser()
	callback := o.callback(b, "rosa")
	stranger := o.newBrowser()
	stranger.wantRefusal(stranger.open(callback), "another browser")

	// A copy of the browser still has the cookie when the login is over.
	console := testutil.Must(b.open(o.console + "/login").url.Parse("/"))
	stranger.client.Jar.SetCookies(console, b.client.Jar.Cookies(console))
	b.wantSession(b.open(callback), rosa)
	for range o.Nodes() {
		stranger.wantRefusal(stranger.open(callback), "could not be verified")
	}
	o.audited("/user/uni", "failed login .*invalid_grant")
}

func (o openID) invalidTokens() {
	for user, reason := range map[string]string{
		"other-audience": "expected audience", "other-issuer": "issued by a different provider", "expired": "token is expired",
		"unsigned": "unexpected signature algorithm|not signed", "changed": "failed to verify signature",
	} {
		o.wantRefused(user, "could not be verified")
		o.audited("/user/uni", "failed login .*("+reason+")")
	}
	o.wantLogin("slow-clock", "/user/uni/slow-clock")

	b := o.newBrowser()
	b.stopAt = "/auth"
	address := b.open(o.console + "/login/sso").url
	query := address.Query()
	query.Set("nonce", "another")
	address.RawQuery, b.stopAt = query.Encode(), ""
	b.wantRefusal(b.authorize(address.String(), "rosa"), "could not be verified")
	o.audited("/user/uni", "failed login .*nonce")
}

func (o openID) namesakes(other openID) {
	other.put("other", "--create")
	b, p := other.login("other", "ana")
	b.wantRefusal(p, "/user/uni/ana is in use")
	o.Run("identity", "create", "/user/uni/ana-2")
	o.Run("identity", "source", "link", "other", "/user/uni/ana-2", "ana")
	b, p = other.login("other", "ana")
	b.wantSession(p, "/user/uni/ana-2")
	o.wantLogin("ana", "/user/uni/ana")
}

func (o openID) trial() {
	o.succeeds(`(?s)linked to http.* rosa.*failed login .*nonce`, "", "identity", "source", "try", "sso", "rosa")
	b := o.newBrowser()
	b.wantRefusal(b.authorize(o.trialAddress("sso"), "bo"), `(?s)bo@example.org.*physics maps to /project/physics.*/user/uni/bo.*create`)
	o.fails("nothing at", "", "acl", "describe", "/user/uni/bo")
	b = o.newBrowser()
	b.wantRefusal(b.authorize(o.trialAddress("sso"), "expired"), "token is expired")
	b.wantRefusal(b.open(o.console+"/login/sso?trial=guess"), "not started here")

	o.succeeds("Saved", "wrong-secret", "identity", "source", "put", "typo", "--openid", o.provider.Getenv("ISSUER"), "--client", "app", "--secret-file", "-", "--into", "/user/typo")
	o.fails("client +FAILED: .*secret", "", "identity", "source", "try", "typo")
}

func (o openID) secrets() {
	b := o.newBrowser()
	callback := o.callback(b, "rosa")
	p := b.open(callback)
	b.wantSession(p, rosa)
	o.wantNoSecrets(rosa, "app-secret", "wrong-secret", testutil.Must(p.url.Parse(callback)).Query().Get("code"), "eyJhbGciOiJSUzI1NiI")
}

// idToken returns a token of the provider, as a program would get one.
func (o openID) idToken(user string) string {
	issuer := o.provider.Getenv("ISSUER")
	app := oauth2.Config{
		ClientID: "app", ClientSecret: "app-secret", RedirectURL: o.console + "/login/sso/callback", Scopes: []string{"openid"},
		Endpoint: oauth2.Endpoint{AuthURL: issuer + "/auth", TokenURL: issuer + "/token"},
	}
	b := o.newBrowser()
	b.stopAt = "/callback"
	return testutil.Must(app.Exchange(o.t.Context(), b.authorize(app.AuthCodeURL("state"), user).url.Query().Get("code"))).Extra("id_token").(string)
}

func (o openID) newKeys() {
	o.Run("identity", "issuer", "put", o.provider.Getenv("ISSUER"), "--audience", "app", "--subject", "/user/uni/{sub}")
	wantAccepted := func(token string) {
		o.t.Helper()
		for id := range o.Nodes() {
			if me, err := o.whoami(token, id); err != nil || me.Principal != rosa {
				o.t.Fatalf("on %s the token is of %q, %v; want %s", id, me.GetPrincipal(), err, rosa)
			}
		}
	}
	old := o.idToken("rosa")
	wantAccepted(old)
	o.provider.Stop()
	o.start()
	o.wantLogin("rosa", rosa)
	wantAccepted(o.idToken("rosa"))
	if _, err := o.whoami(old); !errors.Is(err, fault.Unauthenticated) {
		o.t.Fatalf("a token of the withdrawn key: got %v, want a refusal", err)
	}
}

func (o openID) down() {
	session, token := o.wantLogin("rosa", rosa), o.idToken("rosa")
	process := processOf(o.provider, "openid")
	_ = process.Signal(syscall.SIGSTOP) // it accepts connections, and never answers
	defer process.Signal(syscall.SIGCONT)
	b := o.newBrowser()
	var p page
	for try := 1; ; try++ { // a loaded machine may be late once, and a wrong timeout is late every time
		begin := time.Now()
		p = b.open(o.console + "/login/sso")
		if took := time.Since(begin); took <= 5*time.Second {
			break
		} else if try == 3 {
			o.t.Fatalf("the page took %s", took)
		}
	}
	b.wantRefusal(p, "University is not answering")
	session.wantSession(p, rosa)
	if _, err := o.whoami(token); err != nil {
		o.t.Errorf("a token of the issuer: %v", err)
	}
}
