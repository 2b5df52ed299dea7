//go:build !quick

package console

import (
	"bytes"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

// forbidden is what the content policy would stop, or what would let text of people be markup.
var forbidden = regexp.MustCompile(`(?i)<script|<style|\sstyle=|\son\w+=|javascript:|https?://`)

// bare is a field without a label around it.
var bare = regexp.MustCompile(`(?m)^<(input|select)\b[^>]*>`)

// TestTemplatesNeedNoScript: pages are complete without it, and no page of another host is needed.
func TestTemplatesNeedNoScript(t *testing.T) {
	t.Parallel()
	names, err := fs.Glob(files, "templates/*.html")
	if err != nil || len(names) < 10 {
		t.Fatalf("the templates are %v, %v", names, err)
	}
	for _, name := range names {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			t.Fatal(err)
		}
		text = bytes.Replace(text, []byte(`<script defer src="{{.}}"></script>`), nil, 1) // one of pageScripts
		if found := forbidden.Find(text); found != nil {
			t.Errorf("%s has %q", name, found)
		}
		for _, field := range bare.FindAll(text, -1) {
			if !regexp.MustCompile(`type="hidden"`).Match(field) {
				t.Errorf("%s: %s has no label", name, field)
			}
		}
	}
}

// A node parses a template only when its page is first shown, so it would start with a broken one.
func TestTemplatesParse(t *testing.T) {
	t.Parallel()
	names, err := fs.Glob(files, "templates/*.html")
	if err != nil || len(names) == 0 {
		t.Fatalf("the templates are %v, %v", names, err)
	}
	for _, name := range names {
		if _, err := pageTemplate(strings.TrimSuffix(path.Base(name), ".html")); err != nil {
			t.Error(err)
		}
	}
}

func TestOurs(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{
		"/accounts/a?from=1": "/accounts/a?from=1", "": "/", "//evil": "/", "/\\evil": "/", "https://evil": "/", "evil": "/", "/a\nb": "/", "javascript:x": "/",
	} {
		if got := localURL(address); got != want {
			t.Errorf("%q leads to %q, want %q", address, got, want)
		}
	}
}

func TestGroups(t *testing.T) {
	t.Parallel()
	for amount, want := range map[string]string{
		"0.00": "0.00", "999.50": "999.50", "1000": "1 000", "-48000.00": "-48 000.00", "-100": "-100", "1234567.8901": "1 234 567.8901", "unlimited": "unlimited", "": "",
	} {
		if got := strings.Join(groups(amount), " "); got != want {
			t.Errorf("%s is shown as %q, want %q", amount, got, want)
		}
	}
}
