package sso

import (
	"encoding/base32"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"

	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/password"
)

// application is a client of the site's OpenID provider. Browsers stop before its redirect URL.
type application struct {
	*site
	oauth2.Config
}

const applicationPath = "/application"

func (s *site) registerApplication() application {
	back := s.console + applicationPath
	output := s.Run("identity", "client", "put", "/workload/application", "--redirect", back, "--trusted")
	return application{s, oauth2.Config{
		ClientID: "/workload/application", ClientSecret: regexp.MustCompile(`client secret +(\w+)`).FindStringSubmatch(output)[1],
		RedirectURL: back, Scopes: []string{"openid"},
		Endpoint: oauth2.Endpoint{AuthURL: s.console + "/oauth/authorize", TokenURL: s.console + "/oauth/token"},
	}}
}

// loginLink makes a request that must end at the login page, and returns that page's link to the source.
func (a application) loginLink(b *browser, source, parameters string) string {
	a.t.Helper()
	p := b.open(a.AuthCodeURL("state") + "&" + parameters)
	link := regexp.MustCompile(`href="(/login/` + source + `\?[^"]*)`)
	testutil.WantMatch(a.t, p.body, link.String())
	return a.console + link.FindStringSubmatch(p.body)[1]
}

// claims redeems the code that the page was to receive.
func (a application) claims(p page) jwt.MapClaims {
	a.t.Helper()
	testutil.WantMatch(a.t, p.url.String(), applicationPath+`\?code=`)
	claims := jwt.MapClaims{}
	raw := testutil.Must(a.Exchange(a.t.Context(), p.url.Query().Get("code"))).Extra("id_token").(string)
	if _, _, err := jwt.NewParser().ParseUnverified(raw, claims); err != nil {
		a.t.Fatal(err)
	}
	return claims
}

// passedOn returns the parameters with which a link sends a new browser to the provider.
func (o openID) passedOn(link string) url.Values {
	b := o.newBrowser()
	b.stopAt = "/auth"
	return b.open(link).url.Query()
}

// loginTimes relies on the provider's script, which says that the user old-session logged in in 2001.
func (o openID) loginTimes() {
	o.put("sso", "--create")
	for range o.Nodes() { // starting a login makes a node catch up, which its login page does not
		o.passedOn(o.console + "/login/sso")
	}
	app := o.registerApplication()
	login := func(user, parameters string) page {
		b := o.newBrowser()
		b.stopAt = applicationPath
		return b.authorize(app.loginLink(b, "sso", parameters), user)
	}
	if got := app.claims(login("old-session", ""))["auth_time"]; got != 1e9 {
		o.t.Errorf("auth_time is %v, want that of the provider", got)
	}
	if got, ok := app.claims(login("guest", ""))["auth_time"]; ok {
		o.t.Errorf("auth_time is %v, but the provider sent none", got)
	}
	for name, value := range map[string]string{"max_age": "600", "prompt": "login"} {
		parameter := name + "=" + value
		if got := o.passedOn(app.loginLink(o.newBrowser(), "sso", parameter)); got.Get(name) != value {
			o.t.Errorf("the provider got %v, want %s", got, parameter)
		}
		start := time.Now().Unix()
		if got, _ := app.claims(login("guest", parameter))["auth_time"].(float64); int64(got) < start-1 {
			o.t.Errorf("with %s auth_time is %v, want at least %d", parameter, got, start)
		}
		testutil.WantMatch(o.t, login("old-session", parameter).url.String(), "error=login_required")
	}
	testutil.WantMatch(o.t, app.claims(login("root", ""))["username"].(string), `^root~\d+$`)
}

func (o openID) requirements() {
	const guest = "/user/uni/guest"
	o.put("sso", "--create", "--contact", "help@example.org", "--require-group", "hpc", "--require-group", "staff")
	o.wantRefused("guest", "not in a group that may log in here: ask help@example.org")
	o.setClaims("guest", map[string]any{"groups": []string{"physics", "staff"}})
	o.wantLogin("guest", guest)

	o.put("sso", "--create", "--require-claim", "email_verified=true", "--require-claim", "groups=hpc")
	o.wantRefused("guest", "lacks the value of groups")
	o.put("sso", "--create", "--require-two-factor")
	o.wantRefused("guest", "did not confirm a second factor")
	o.wantLogin("second-factor", "/user/uni/second-factor")
}

func (o openID) localPasswords() {
	const guest, words = "/user/uni/guest", "a phrase of her own choosing\n"
	o.put("sso", "--create", "--local-passwords")
	o.wantLogin("guest", guest)
	o.succeeds("Set the password", words, "identity", "password", "set", guest)
	o.succeeds("", words, "identity", "login", guest, "--password")
	o.put("sso", "--create")
	o.fails("login refused:", words, "identity", "login", guest, "--password")
	o.fails("logs in through the identity source sso", words, "identity", "password", "set", guest)
}

// withoutUserinfo relies on the provider's script, which answers 401 for these users.
func (o openID) withoutUserinfo() {
	o.put("sso", "--create")
	o.wantLogin("adfs", "/user/uni/adfs@example.org")
	o.wantRefused("adfs-nameless", "could not be verified")

	// With a mapping, only AD FS may leave the groups out of the ID token.
	o.put("sso", "--create", "--by", "/workload/uni", "--member", "{p}=/project/{p}")
	o.wantRefused("adfs", "could not be verified")
	o.wantLogin("adfs-no-groups", "/user/uni/adfs-no-groups@example.org")
	o.wantLogin("adfs-groups", "/user/uni/adfs-groups@example.org")
	o.wantRoles("/user/uni/adfs-groups@example.org", inPhysics)
	o.setClaims("discovery", map[string]any{"access_token_issuer": "http://adfs.example.org/adfs/services/trust"})
	defer o.setClaims("discovery", nil)
	o.wantLogin("adfs", "/user/uni/adfs@example.org")
}

func (o openID) twoTabs() {
	o.put("sso", "--create")
	b := o.newBrowser()
	b.stopAt = "/auth"
	first, second := b.open(o.console+"/login/sso?next=/projects").url, b.open(o.console+"/login/sso?next=/jobs").url
	b.stopAt = ""
	if p := b.authorize(first.String(), "guest"); !strings.HasPrefix(p.url.Path, "/projects") {
		o.t.Fatalf("the first tab ended at %s:\n%s", p.url, p.body)
	}
	if p := b.open(second.String()); !strings.HasPrefix(p.url.Path, "/jobs") { // the provider has a session now
		o.t.Fatalf("the second tab ended at %s:\n%s", p.url, p.body)
	}

	b.stopAt = "/auth"
	for range 20 {
		b.open(o.console + "/login/sso")
	}
	pending := 0
	for _, cookie := range b.client.Jar.Cookies(testutil.Must(url.Parse(o.console))) {
		if strings.HasPrefix(cookie.Name, "acquired-login") {
			pending++
		}
	}
	if pending != 16 {
		o.t.Errorf("the browser has %d cookies of logins, want 16", pending)
	}
}

// guestsOfTheFederation uses the provider other.org, and restores its attributes.
func (f federation) guestsOfTheFederation() {
	const ida = "/user/fed/ida@other.org"
	file := filepath.Join(f.other.Dir, "attributes.json")
	defer os.WriteFile(file, testutil.Must(os.ReadFile(file)), 0o644)
	f.setAttributes(f.other, map[string]any{
		"eduPersonPrincipalName": "ida@other.org", "eduPersonScopedAffiliation": []string{"member@other.org", "staff@example.org"},
	})
	f.put("--create", "--require-group", "staff@example.org")
	f.wantRefused("other.org", "not in a group")
	f.put("--create", "--require-claim", "eduPersonScopedAffiliation=staff@example.org")
	f.wantRefused("other.org", "lacks the value")
	f.put("--create", "--require-two-factor")
	f.wantRefused("other.org", "did not confirm a second factor")
	f.put("--create", "--require-group", "member@other.org")
	b := f.wantLogin("other.org", ida)

	found := b.open(f.console + "/login/fed?q=OTHER+univ").body
	if !strings.Contains(found, "University of other.org") || strings.Contains(found, "University of example.org") {
		f.t.Errorf("the search found\n%s", found)
	}

	// The browser has a session at the provider, which asks for the password only because it is forced to.
	app := f.registerApplication()
	b.stopAt = applicationPath
	start := time.Now().Unix()
	answer := b.answer(app.loginLink(b, "fed", "prompt=login") + "&provider=https://idp.other.org")
	if got, _ := app.claims(b.submit(answer))["auth_time"].(float64); int64(got) < start-1 {
		f.t.Errorf("auth_time is %v, want at least %d", got, start)
	}
}

// savedMetadata restarts a node while the federation's server sends rubbish.
func (f federation) savedMetadata() {
	f.put("--create")
	for range f.Nodes() {
		testutil.WantMatch(f.t, f.newBrowser().open(f.console+"/login/fed").body, "University of other.org")
	}
	defer f.metadata.Store(f.metadata.Swap(new("rubbish")))
	node := f.Node("node3")
	poll.Until(f.t, "node3 has saved the metadata", func() bool {
		f.newBrowser().open(f.console + "/login/fed")
		_, err := os.Stat(filepath.Join(node.DataDir(), "saml", "fed.xml"))
		return err == nil
	})
	node.Stop()
	node.Start()
	node.WaitReady(3 * time.Minute)
	poll.Until(f.t, "every node lists the providers", func() bool {
		for range f.Nodes() {
			if !strings.Contains(f.newBrowser().open(f.console+"/login/fed").body, "University of other.org") {
				return false
			}
		}
		return true
	})
}

// totp returns the code of an authenticator app, a number of steps from now.
func totp(secret string, ahead int64) string {
	key := testutil.Must(base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(secret))
	return password.Code(key, uint64(time.Now().Unix()/30+ahead))
}

// twoFactor leaves the source as it found it.
func (d directory) twoFactor() {
	defer d.put()
	secretOf := func(p page) string {
		secret := regexp.MustCompile(`secret in the app: <code>(\w+)`)
		testutil.WantMatch(d.t, p.body, secret.String())
		return secret.FindStringSubmatch(p.body)[1]
	}
	login := func(b *browser, name, code string) page {
		return b.submit(b.open(d.console+"/login"), "principal", name, "password", "new-password", "code", code)
	}

	d.addUser("volunteer")
	b := d.newBrowser()
	login(b, "volunteer", "")
	testutil.WantMatch(d.t, b.open(d.console+"/me").body, "Set up two-factor login")
	c := testutil.Must(d.as(d.wantLogin("/user/volunteer", "new-password", "/user/uni/volunteer")))
	defer c.Close()
	codes := testutil.Must(c.Identity.NewCodes(d.t.Context(), &pb.NewCodesRequest{}))
	testutil.Must(c.Identity.SetCodes(d.t.Context(), &pb.SetCodesRequest{Id: codes.Id, Code: totp(codes.Secret, 0)}))
	d.wantRefused("/user/volunteer", "new-password")
	b = d.newBrowser()
	b.wantSession(login(b, "volunteer", totp(codes.Secret, 1)), "/user/uni/volunteer")

	d.put("--require-two-factor")
	d.addUser("obliged")
	if _, err := d.login("/user/obliged", "new-password"); !errors.Is(err, fault.Denied) {
		d.t.Fatalf("a login without a second factor: got %v, want a denial", err)
	}
	b, late := d.newBrowser(), d.newBrowser()
	setup, lateSetup := login(b, "obliged", ""), login(late, "obliged", "")
	b.wantRefusal(b.submit(setup, "password", "new-password", "code", "wrong"), "The password or the code is wrong")
	done := b.submit(setup, "password", "new-password", "code", totp(secretOf(setup), 0))
	b.wantSession(done, "/user/uni/obliged")
	d.audited("/user/uni/obliged", "set up one-time codes")

	// The password alone cannot replace the codes.
	late.wantRefusal(late.submit(lateSetup, "password", "new-password", "code", totp(secretOf(lateSetup), 1)), "The password or the code is wrong")
	recovery := regexp.MustCompile(`<li><code>([^<]+)`).FindStringSubmatch(done.body)[1]
	late.wantSession(login(late, "obliged", recovery), "/user/uni/obliged")
}

// requiredGroup leaves the source as it found it. Its second source has the same directory.
func (d directory) requiredGroup() {
	const insider = "/user/hpc/insider"
	d.addUser("insider")
	d.addUser("outsider")
	d.addGroup("admitted", "uid=insider"+people, "uid=nobody"+people)
	args := d.putArgs("--into", "/user/hpc", "--member", "", "--require-group", "Admitted")
	args[3] = "hpc"
	d.succeeds("Saved source hpc", "acquired-password\n", args...)
	defer d.Run("identity", "source", "remove", "hpc")
	d.succeeds(" 1 created", "", "identity", "source", "sync", "hpc")
	d.wantLogin(insider, "new-password", insider)
	d.wantRefused("/user/hpc/outsider", "new-password")
	d.fails("FAILED: .*--require-group", "", "identity", "source", "try", "hpc", "outsider")

	// Another group of the same name admits nobody, and locks nobody out.
	d.modify("dn: cn=admitted,%s\nobjectClass: groupOfNames\ncn: admitted\nmember: uid=outsider%s\n", base, people)
	d.wantRefused("/user/hpc/outsider", "new-password")
	d.wantLogin(insider, "new-password", insider)

	d.set("cn=admitted"+groups, "member", "uid=nobody"+people)
	d.wantRefused(insider, "new-password")
	d.fails(" 0 disabled(?s).*cn=admitted.* is missing, empty or renamed", "", "identity", "source", "sync", "hpc")
	d.succeeds(" 0 created.* 1 disabled", "", "identity", "source", "sync", "hpc", "--force")
}
