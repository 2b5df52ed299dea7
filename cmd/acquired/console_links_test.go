//go:build !quick

package main

import (
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var consoleLink = regexp.MustCompile(`<a [^>]*href="([/?][^"]*)"`)

// TestConsoleLinksOpen follows the links of the sample centre as each of its people. None may be refused.
func TestConsoleLinksOpen(t *testing.T) {
	t.Parallel()
	needProgram(t)
	start, _ := startExample(t, "--sample")
	key, _, _ := strings.Cut(start, "_")
	for _, role := range []string{"member", "manager", "admin", "director"} {
		t.Run(role, func(t *testing.T) {
			if opened := followLinks(t, key+"_"+role); opened < 50 {
				t.Errorf("only %d pages were opened", opened)
			}
		})
	}
}

// pageKind is the same for the pages of one template with the same parameters.
func pageKind(page *url.URL) string {
	names := strings.Split(page.Path, "/")
	kind := names[1]
	if kind == "do" || kind == "tree" && len(names) > 2 {
		kind += "/" + names[2]
	}
	return fmt.Sprint(kind, slices.Sorted(maps.Keys(page.Query())))
}

// followLinks opens a few links from each kind of page to each other kind, and returns their number.
func followLinks(t *testing.T, start string) int {
	const linksOfAKind = 4
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := http.Client{Jar: jar}
	pending, foundOn, followed := []string{start}, make(map[string]string), make(map[string]int)
	for ; len(pending) > 0; pending = pending[1:] {
		res, err := browser.Get(pending[0])
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || res.StatusCode != http.StatusOK {
			t.Errorf("%s links to %s: got %s, %v", foundOn[pending[0]], pending[0], res.Status, err)
			continue
		}
		page := res.Request.URL
		for _, link := range consoleLink.FindAllSubmatch(body, -1) {
			target, err := page.Parse(html.UnescapeString(string(link[1])))
			if err != nil {
				t.Fatal(err)
			}
			kind := pageKind(page) + pageKind(target)
			if foundOn[target.String()] == "" && followed[kind] < linksOfAKind {
				foundOn[target.String()] = page.String()
				followed[kind]++
				pending = append(pending, target.String())
			}
		}
	}
	return len(foundOn)
}
