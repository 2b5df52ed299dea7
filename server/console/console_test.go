package console_test

import (
	"context"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"acquired/server"
	"acquired/server/servertest"
)

const console = "http://localhost:7404"

// startNode starts a cluster of one node with a console.
func startNode(t testing.TB) *servertest.Cluster {
	t.Helper()
	return servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
		c.HTTPS = &server.HTTPSConfig{Listen: "localhost:7404", URL: console, AlsoTLS: true}
	}})
}

// browser is a logged-in user, who follows redirects.
type browser struct {
	t testing.TB
	http.Client
}

func logIn(t testing.TB, cluster *servertest.Cluster, principal string) *browser {
	t.Helper()
	dial := cluster.Local("localhost")
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) },
		// The in-memory network can report a read deadline late, which cancels the connection's later requests.
		DisableKeepAlives: true,
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	jar.SetCookies(&url.URL{Scheme: "http", Host: "localhost"}, []*http.Cookie{{Name: "acquired", Value: cluster.Credential(principal).Token}})
	return &browser{t, http.Client{Transport: transport, Jar: jar}}
}

// page is a response.
type page struct {
	status int
	html   string
}

func (b *browser) read(res *http.Response, err error) page {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return page{res.StatusCode, string(body)}
}

func (b *browser) get(address string) page {
	b.t.Helper()
	return b.read(b.Get(console + address))
}

var (
	hiddenInput = regexp.MustCompile(`<input type="hidden" name="([^"]+)" value="([^"]*)"`)
	formAction  = regexp.MustCompile(`class="action" method="post" action="([^"]*)"`)
)

// submit sends the form on a page, with pairs of names and typed values.
func (b *browser) submit(form page, typed ...string) page {
	b.t.Helper()
	action := formAction.FindStringSubmatch(form.html)
	if action == nil {
		b.t.Fatalf("there is no form on %s", form.html)
	}
	values := url.Values{}
	for _, input := range hiddenInput.FindAllStringSubmatch(form.html, -1) {
		values.Set(input[1], html.UnescapeString(input[2]))
	}
	for i := 0; i < len(typed); i += 2 {
		values.Set(typed[i], typed[i+1])
	}
	return b.read(b.PostForm(console+action[1], values))
}

func (p page) want(t testing.TB, status int, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if p.status != status || !strings.Contains(p.html, text) {
			_, main, _ := strings.Cut(p.html, "<main")
			t.Fatalf("want status %d and %q, got %d: %.3000s", status, text, p.status, main)
		}
	}
}

// check returns a function that fails the test if a call failed.
func check(t testing.TB) func(response any, err error) {
	return func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}
