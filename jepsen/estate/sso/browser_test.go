package sso

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	"acquired/jepsen/programtest"
)

// browserFolder has the programs that drive Chromium, and their node_modules.
const browserFolder = "../../../cmd/acquired/testdata/browser"

func nodeModules(t testing.TB) string {
	modules := testutil.Must(filepath.Abs(filepath.Join(browserFolder, "node_modules")))
	if _, err := os.Stat(filepath.Join(modules, "oidc-provider")); err != nil {
		estate.Missing(t, "oidc-provider (make playwright)")
	}
	return modules
}

// chromium clicks the links on the login page, logs in at the provider, and then logs in a new laptop.
func (s *site) chromium(name, password, principal string, links ...string) {
	s.t.Helper()
	estate.Need(s.t, "chromium", "node")
	nodeModules(s.t)
	cmd := exec.CommandContext(s.t.Context(), "node", append([]string{filepath.Join(browserFolder, "sso.js"), s.console, name, password, principal}, links...)...)
	cmd.Env = append(os.Environ(), "CHROMIUM="+programtest.Need(s.t, "chromium"), "ACQUIRED="+cluster.Binary(s.t), "ACQUIRED_HOME="+s.t.TempDir(), "ACQUIRED_CONTEXT=")
	if output, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("sso.js: %v\n%s", err, output)
	}
}

// browser follows redirects and submits forms. Unlike Chromium, it lets a test hold back or change what
// a provider sends.
type browser struct {
	*site
	client *http.Client
	// stopAt ends a chain of redirects before an address that contains it.
	stopAt string
}

type page struct {
	url  *url.URL
	body string
}

func (s *site) newBrowser() *browser {
	b := &browser{site: s}
	b.client = &http.Client{Jar: testutil.Must(cookiejar.New(nil)), CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if b.stopAt != "" && strings.Contains(r.URL.Path, b.stopAt) {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	return b
}

// pageOf returns the response, with the address that it redirects to if it was stopped.
func pageOf(res *http.Response, err error) page {
	defer testutil.Must(res, err).Body.Close()
	p := page{res.Request.URL, html.UnescapeString(string(testutil.Must(io.ReadAll(res.Body))))}
	if next, err := res.Location(); err == nil {
		p.url = next
	}
	return p
}

func (b *browser) open(address string) page { return pageOf(b.client.Get(address)) }

var (
	formAction  = regexp.MustCompile(`<form[^>]* action="([^"]*)"`)
	hiddenInput = regexp.MustCompile(`<input type="hidden"[^>]* name="([^"]*)" value="([^"]*)"`)
)

// form returns the address and the hidden fields of the page's first form.
func (b *browser) form(p page) (action string, fields url.Values) {
	b.t.Helper()
	testutil.WantMatch(b.t, p.body, formAction.String())
	fields = url.Values{}
	for _, input := range hiddenInput.FindAllStringSubmatch(p.body, -1) {
		fields.Set(input[1], input[2])
	}
	return testutil.Must(p.url.Parse(formAction.FindStringSubmatch(p.body)[1])).String(), fields
}

// submit posts the page's first form with more fields, given as names and values.
func (b *browser) submit(p page, more ...string) page {
	b.t.Helper()
	action, fields := b.form(p)
	for i := 0; i < len(more); i += 2 {
		fields.Set(more[i], more[i+1])
	}
	return pageOf(b.client.PostForm(action, fields))
}

// wantSession expects the browser to be logged in as the principal after the page.
func (b *browser) wantSession(after page, principal string) {
	b.t.Helper()
	if me := b.open(b.console + "/me"); !strings.Contains(me.body, principal+", logged in by source") {
		b.t.Fatalf("not logged in as %s after\n%s\n%s", principal, after.body, me.body)
	}
}

// wantRefusal expects the page to match the pattern, and the browser to have no session.
func (b *browser) wantRefusal(p page, pattern string) {
	b.t.Helper()
	testutil.WantMatch(b.t, p.body, pattern)
	if me := b.open(b.console + "/me"); me.url.Path != "/login" {
		b.t.Fatalf("logged in despite\n%s", p.body)
	}
}

// trialAddress returns the address of a trial login.
func (s *site) trialAddress(source string) string {
	s.t.Helper()
	return regexp.MustCompile(`http\S+trial=\S+`).FindString(s.succeeds("trial=", "", "identity", "source", "try", source))
}
