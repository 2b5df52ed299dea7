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

// TestConsoleLinksOpen follows the links of the sample centre as each of its people. None may be refused, and no
// page may show internals.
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
		if strings.HasPrefix(res.Header.Get("Content-Type"), "text/html") {
			wantNoInternals(t, page, string(body))
		}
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

var (
	// operatorPages use the terms of the reference.
	operatorPages = regexp.MustCompile(`^/cluster\b`)
	// pagesOfPaths name every object by its path, also the account of an allocation.
	pagesOfPaths = regexp.MustCompile(`^/(tree|audit|review|do/(grant|deny|revoke)-permission)\b`)
)

var (
	// literalText is a command to copy, the command or output of a job, or what the user can unfold of a request or an audit line.
	literalText = regexp.MustCompile(`(?s)<details><summary>Technical details</summary>.*?</details>|<details class="record".*?</details>|<code>.*?</code>|<pre.*?</pre>|<th scope="row">Command</th><td>[^<]*`)
	inlineTag   = regexp.MustCompile(`</?(b|i)>`)
	anyTag      = regexp.MustCompile(`<[^>]*>`)
	// internals are words that need the glossary, numbers of shares, counts of bytes, and flags.
	internals = regexp.MustCompile(`(?i)\b(leaf|clauses?|backers?|principals?|scancel|share \d+\.\d+|plan basic|keep others|\d{4,} bytes)\b|[,(] ?most \d|[ (]--[a-z]`)
	// allocationAccount matches the name of an allocation's account, and whether its project follows.
	allocationAccount = regexp.MustCompile(`allocation-\d+( of \w)?`)
)

func wantNoInternals(t *testing.T, page *url.URL, body string) {
	t.Helper()
	if operatorPages.MatchString(page.Path) {
		return
	}
	_, main, _ := strings.Cut(body, "<main")
	words := inlineTag.ReplaceAllString(literalText.ReplaceAllString(main, "<br>"), "")
	words = html.UnescapeString(strings.Join(strings.Fields(anyTag.ReplaceAllString(words, " ")), " "))
	found := internals.FindAllStringIndex(words, 1)
	for _, match := range allocationAccount.FindAllStringSubmatchIndex(words, -1) {
		if hasProject := match[2] >= 0; !hasProject && !pagesOfPaths.MatchString(page.Path) {
			found = append(found, match)
			break
		}
	}
	for _, at := range found {
		t.Errorf("%s shows %q: %s", page.RequestURI(), words[at[0]:at[1]], words[max(at[0]-80, 0):min(at[1]+60, len(words))])
	}
}
