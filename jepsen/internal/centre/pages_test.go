package centre_test

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// A page has its address at each site that links to it. The addresses differ in ids and cursors.
type page map[*site]*url.URL

// measurePages follows the links and search forms of the console as each role, and measures one page of each kind.
func (b *benchmark) measurePages(t *testing.T) {
	for _, r := range []role{member, manager, wideManager, auditor, admin} {
		if b.skips(r) {
			continue
		}
		b.reportQueues(t)
		first := make(page)
		for _, s := range b.sites {
			address, err := s.logIn(t, r).Parse(s.expand(cmp.Or(*pageFlag, "/")))
			check(t, err)
			first[s] = address
		}
		seen := make(featureSet)
		seen.add(first[b.full()])
		for queue := []page{first}; len(queue) > 0; queue = queue[1:] {
			links := b.visit(t, r, queue[0])
			for _, link := range links[b.full()] {
				if *pageFlag == "" && seen.add(link) {
					queue = append(queue, findAtEachSite(link, links))
				}
			}
		}
		if *pageFlag == "" && !seen["/statements/busy"] && !seen["/statements/wide"] {
			t.Errorf("the links of the %s lead to no statement, only to %v", r, seen)
		}
	}
}

// visit measures a page, and returns its links at each site.
func (b *benchmark) visit(t *testing.T, r role, p page) map[*site][]*url.URL {
	name := fmt.Sprintf("%s: %.150s", r, p[b.full()].RequestURI())
	sites := slices.DeleteFunc(slices.Clone(b.sites), func(s *site) bool { return p[s] == nil })
	bodies := make(map[*site]string)
	load := func(s *site) (size int, err error) {
		bodies[s], err = s.fetch(r, p[s])
		return len(bodies[s]), err
	}
	b.measure(t, name, sites, load)
	links := make(map[*site][]*url.URL)
	for _, s := range sites {
		if !b.selected.MatchString(name) && *pageFlag == "" {
			_, _ = load(s) // only a selected page fails the run
		}
		links[s] = s.linksOf(t, p[s], bodies[s])
	}
	return links
}

// findAtEachSite prefers the same address, and otherwise takes the first of the same kind.
func findAtEachSite(link *url.URL, links map[*site][]*url.URL) page {
	found := make(page)
	features := featuresOf(link)
	for s, candidates := range links {
		i := slices.IndexFunc(candidates, func(u *url.URL) bool { return u.RequestURI() == link.RequestURI() })
		if i < 0 {
			i = slices.IndexFunc(candidates, func(u *url.URL) bool { return slices.Equal(featuresOf(u), features) })
		}
		if i >= 0 {
			found[s] = candidates[i]
		}
	}
	return found
}

// logIn returns the address of the console.
func (s *site) logIn(t *testing.T, r role) *url.URL {
	const password = "four-or-five-long-words"
	principal := s.principals()[r]
	setPassword := s.command(t, operator, "identity password set", principal)
	setPassword.Stdin = strings.NewReader(password + "\n")
	_, err := outputOf(setPassword)
	check(t, err)

	console := &url.URL{Scheme: "http"}
	s.node.Configure(func(config map[string]any) {
		listen := config["https"].(map[string]any)["listen"].(string)
		console.Host = strings.Replace(listen, "127.0.0.1", "localhost", 1)
	})
	jar, err := cookiejar.New(nil)
	check(t, err)
	s.browsers[r] = &http.Client{Jar: jar}
	res, err := s.browsers[r].PostForm(console.String()+"/login", url.Values{"principal": {principal}, "password": {password}})
	check(t, err)
	res.Body.Close()
	return console
}

func (s *site) fetch(r role, address *url.URL) (string, error) {
	res, err := s.browsers[r].Get(address.String())
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	isRefused := res.StatusCode == http.StatusForbidden || res.StatusCode == http.StatusNotFound
	namesOthers := address.Query().Has("path") || address.Query().Has("principal")
	switch {
	case err != nil:
		return "", err
	case res.Request.URL.Path == "/login":
		return "", errors.New("not logged in")
	case isRefused && namesOthers:
		// The example in a form can be a project or a user that the role may not see.
	case isRefused && r != auditor && strings.HasPrefix(address.Path, "/accounts/"):
		// The tree links to every account.
	case res.StatusCode != http.StatusOK:
		_, message, _ := strings.Cut(string(body), "</h1>")
		return "", fmt.Errorf("%s: %.300s", res.Status, strings.Join(strings.Fields(message), " "))
	}
	return string(body), nil
}
