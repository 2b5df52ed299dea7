package selector_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"acquired/fsm/core/selector"
	"acquired/proto/fault"
)

func TestMatches(t *testing.T) {
	labels := []selector.Label{
		{Key: "team", Value: "ocean"}, {Key: "team", Value: "ice"}, {Key: "example.org/ticket", Value: "T-17"}, {Key: "in", Value: "notin"},
		{Key: "owner", Value: "Ng, Alice"}, {Key: "mail", Value: "a+b@example.org"}, {Key: "city", Value: "Zürich"}, {Key: "odd key", Value: ""},
	}
	for text, want := range map[string]bool{
		"": true, "team=ocean": true, "team==ice": true, "team=Ocean": false, "team=oce": false, "team=": false,
		"team!=ocean": false, "team!=land": true, "tier!=gold": true, "team=ocean,team=ice": true, "team=ocean,tier=gold": false,
		"team": true, "tier": false, "!team": false, "!tier": true, " ! tier , team = ocean ": true,
		"team in (land, ice)": true, "team in(land)": false, "team notin (land,ice)": false, "tier notin (gold)": true, "tier in (gold)": false,
		"in in (notin)": true, "example.org/ticket=T-17": true, `owner="Ng, Alice"`: true, `owner in ("Ng, Alice",x)`: true,
		"mail=a+b@example.org": true, "city=Zürich": true, `city="Z\u00fcrich"`: true, `"odd key"=`: true, `"odd key"=""`: true,
	} {
		s, err := selector.Parse(text)
		if got := s.Matches(labels); err != nil || got != want {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestBadSelectorsAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		" ": "a key at the end", "a=b,": "a key at the end", ",a": "a key before", "=b": "a key before", "!": "a key", "!a=b": `before "=b"`,
		"owner=Alice Ng": `before "Ng"`, "owner='Alice'": "double quotes", `a="b`: "double quotes", "a=`b`": "double quotes",
		"a=oc*": `before "*"`, "a>1": `before ">1"`, "a===b": `before "=b"`, "a=b=c": `before "=c"`, "a=~b": `before "~b"`, "a=b;c=d": "a comma",
		"a in b": "parentheses", "a in ()": "a value", "a in (b,)": "a value", "a in (b": "closing", "a not in (b)": "a comma",
		strings.Repeat("a,", selector.MaxWords) + "a": "the limit is 64", strings.Repeat("a", selector.MaxLength+1): "the limit is 4096",
	} {
		if _, err := selector.Parse(text); !errors.Is(err, fault.Invalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want an error with %q", text, err, want)
		}
	}
}

func FuzzEveryLabelIsSelectable(f *testing.F) {
	f.Add("team", "ocean")
	f.Add("a,b", "\"x\\\n\x00 é)")
	f.Fuzz(func(t *testing.T, key, value string) {
		_, _ = selector.Parse(key + value) // must not panic
		text := strconv.Quote(key) + "=" + strconv.Quote(value)
		if len(text) > selector.MaxLength || !utf8.ValidString(text) {
			return
		}
		s, err := selector.Parse(text)
		if err != nil || !s.Matches([]selector.Label{{Key: key, Value: value}}) || s.Matches([]selector.Label{{Key: key, Value: value + "x"}}) {
			t.Errorf("%s does not select exactly its label: %v", text, err)
		}
	})
}

func TestCheckKey(t *testing.T) {
	plain := errors.New("plain")
	check := func(format uint32, key string) error {
		return selector.CheckKey(format, key, func(string) error { return plain })
	}
	for _, key := range []string{"example.org/ticket", "app.kubernetes.io/part-of", "a/0_b.c", "a/" + strings.Repeat("b", 126)} {
		if now, before := check(10, key), check(9, key); now != nil || before != plain {
			t.Errorf("%q: got %v at format 10 and %v at 9, want nil and the rule of plain keys", key, now, before)
		}
	}
	for _, key := range []string{"/", "/a", "a/", "a/b/c", "A/b", "a/B", "a_b/c", "../a", "a/-b", "a/b c", "a/é", "a/" + strings.Repeat("b", 127)} {
		if err := check(10, key); !errors.Is(err, fault.Invalid) {
			t.Errorf("%q: got %v, want a refusal", key, err)
		}
	}
}
