// Package testutil has the helpers that the tests below jepsen share: assertions, running commands, and polling.
package testutil

import (
	"regexp"
	"strings"
	"testing"
)

// Must returns value, and panics if err is not nil.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// NoError stops the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// WantContains stops the test unless text contains all the parts.
func WantContains(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("got\n%s\nwant it to contain %q", text, part)
		}
	}
}

// WantMatch stops the test unless text matches a regular expression. It prints only the end of a long text.
func WantMatch(t testing.TB, text, pattern string) {
	t.Helper()
	const maxPrinted = 4000
	if !regexp.MustCompile(pattern).MatchString(text) {
		t.Fatalf("got\n%s\nwant a match of %s", text[max(0, len(text)-maxPrinted):], pattern)
	}
}
