package year

import (
	"html"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

// connectProvider starts an OpenID provider, whose users are guests in the project physics.
func (s *site) connectProvider() {
	modules := testutil.Must(filepath.Abs("../../../cmd/acquired/testdata/browser/node_modules"))
	if _, err := os.Stat(filepath.Join(modules, "oidc-provider")); err != nil {
		estate.Missing(s.t, "oidc-provider (make playwright)")
	}
	provider := estate.New(s.t)
	testutil.NoError(s.t, os.Symlink(modules, filepath.Join(provider.Dir, "node_modules")))
	provider.Start("openid.sh", s.webAddress()+"/login/sso/callback")
	s.write("client.txt", "app-secret")
	s.run("acquired identity source put sso --openid %s --client app --secret-file client.txt --into /user/guest --create "+
		"--by /workload/uni --member {p}=/project/{p}", provider.Getenv("ISSUER"))
}

var formAction = regexp.MustCompile(`<form[^>]* action="([^"]*)"`)

// loginAtProvider returns a browser in which a guest has logged in to the console.
func (s *site) loginAtProvider(user string) *http.Client {
	s.t.Helper()
	browser := &http.Client{Jar: testutil.Must(cookiejar.New(nil)), Timeout: patience}
	page := body(browser.Get(s.webAddress() + "/login/sso"))
	for _, form := range []url.Values{{"prompt": {"login"}, "login": {user}, "password": {"any"}}, {"prompt": {"consent"}}} {
		action := formAction.FindStringSubmatch(page)
		if action == nil {
			s.t.Fatalf("got\n%s\nwant the provider's form for %s", page, form.Get("prompt"))
		}
		page = body(browser.PostForm(html.UnescapeString(action[1]), form))
	}
	s.wantSession(browser, user)
	return browser
}

func (s *site) wantSession(browser *http.Client, user string) {
	s.t.Helper()
	page := body(browser.Get(s.webAddress() + "/me"))
	if !strings.Contains(page, "/user/guest/"+user) {
		s.t.Errorf("got\n%s\nwant a session of %s", page, user)
	}
}
