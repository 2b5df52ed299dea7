package accessfile_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
)

const asserted = `
nodes:
  /:
    clauses: [{allow: View, to: everyone}]
  /role/r:
  /role/w:
  /user/hpe: {roles: /role/r}
  /user/hpe/alice: {roles: /role/w}
  /user/hpe/bob:
  /user/x/alice:
  /user/x/eve: {roles: /role/w}
  /user/none/:
  /workload/job: {roles: /role/r}
  /data/hpe:
    clauses:
      - {allow: Read, to: /role/r}
      - {allow: Write, to: [[/role/r], [/role/w]]}
  /data/hpe/a:
  /data/hpe/secret: {clauses: [{allow: View, to: /role/w}]}
`

func TestAssertions(t *testing.T) {
	t.Parallel()
	oracle := oracleOf(machineOf(t, mustParse(t, asserted)))
	const passes = ""
	for text, want := range map[string]string{
		"/user/hpe/alice may READ,write /data/hpe/**":        passes,
		"/user/hpe/alice may Read, Write /data/hpe/a/":       passes,
		"am://user/hpe/bob may READ am://data/hpe/a":         passes,
		"bob may not WRITE /data/hpe/**":                     passes,
		"bob may not READ /data/hpe/secret":                  passes,
		"bob may not READ,WRITE /data/hpe/a":                 "1: /user/hpe/bob may Read /data/hpe/a",
		"bob may READ,WRITE /data/hpe/**":                    "4: /user/hpe/bob may not Write /data/hpe, /user/hpe/bob may not Write /data/hpe/a, /user/hpe/bob may not Read /data/hpe/secret, /user/hpe/bob may not Write /data/hpe/secret",
		"alice may READ /data/hpe":                           "2 principals are named alice, such as /user/hpe/alice and /user/x/alice: use the full path",
		"carol may READ /data/hpe":                           "no principal is named carol",
		"/user/hpe may READ /data/hpe":                       "principal /user/hpe not found",
		"/user/hpe/carol may not READ /data/hpe":             "principal /user/hpe/carol not found",
		"eve may not READ /data/hep":                         "nothing at /data/hep",
		"eve may not READ /data/hep/**":                      "nothing at /data/hep",
		"nobody may ADMIN /**":                               passes,
		"nobody may WRITE /data/hpe":                         "1: /user/hpe/alice may Write /data/hpe",
		"nobody outside /user/hpe may WRITE /data/hpe/**":    passes,
		"nobody outside /user/hpe may READ /data/hpe":        "1: /workload/job may Read /data/hpe",
		"nobody under /user/x may READ,WRITE /data/**":       passes,
		"nobody under /user/none may VIEW /":                 passes,
		"nobody under /user/nine may VIEW /":                 "nothing at /user/nine",
		"everybody may VIEW /data/hpe":                       passes,
		"everybody under / may VIEW /data/hpe/a":             passes,
		"everybody under /user/hpe may READ /data/hpe":       passes,
		"everybody under /user may READ /data/hpe":           "2: /user/x/alice may not Read /data/hpe, /user/x/eve may not Read /data/hpe",
		"everybody outside /user may READ /data/hpe":         passes,
		"somebody may READ,WRITE /data/hpe/**":               passes,
		"somebody under /workload may READ /data/hpe/**":     "1: nobody may Read /data/hpe/secret",
		"somebody may ADMIN /":                               "1: nobody may Admin /",
		"somebody under /user/none may VIEW /":               "1: nobody may View /",
		"only /user/hpe/alice may WRITE /data/hpe/**":        passes,
		"only /user/hpe/alice, bob job may READ /data/hpe/a": passes,
		"only /user/hpe/alice bob may READ /data/hpe/a":      "1: /workload/job may Read /data/hpe/a",
		"only /user/hpe/alice bob may WRITE /data/hpe/a":     "1: /user/hpe/bob may not Write /data/hpe/a",
		"only carol may WRITE /data/hpe/a":                   "no principal is named carol",
	} {
		assertions, err := accessfile.ParseAssertions([]byte("# comment\n\n"+text+" # why\n"), "test")
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		results, err := accessfile.Evaluate(assertions, oracle)
		if err != nil {
			t.Fatal(err)
		}
		r, got := results[0], ""
		switch {
		case r.Err != nil:
			got = r.Err.Error()
		case r.Count > 0:
			got = fmt.Sprintf("%d: %s", r.Count, strings.Join(lines(r.Counterexamples), ", "))
		}
		if got != want || r.Passed != (want == passes) || r.Assertion.Line != 3 || r.Assertion.Text != text {
			t.Errorf("%s (line %d): passed %t\n\tgot  %s\n\twant %s", r.Assertion.Text, r.Assertion.Line, r.Passed, got, want)
		}
	}
}

func TestParseAssertionsRefuses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"alice":                                 "an assertion must have the form: WHO may [not] OPERATIONS PATH",
		"may READ /x":                           "an assertion must have the form: WHO may [not] OPERATIONS PATH",
		"alice may READ":                        "an assertion must end with operations and a path",
		"alice may not READ":                    "an assertion must end with operations and a path",
		"alice may":                             "an assertion must end with operations and a path",
		"alice may LOOK /data/x":                `no operation "LOOK"`,
		"alice may READ WRITE /data/x":          `no operation "READ WRITE"`,
		"alice may READ, /data/x":               `no operation ""`,
		"alice may READ data/x":                 `path "data/x" must begin`,
		"alice may READ /data/**/x":             `path "/data/**/x": segment`,
		"alice bob may READ /data/x":            `invalid subject "alice bob": expected one principal`,
		"nobody may not READ /data/x":           `"nobody" cannot be combined with "may not"`,
		"only alice may not READ /data/x":       `"only" cannot be combined with "may not"`,
		"only may READ /data/x":                 `"only" must be followed by at least one principal`,
		"only /role/r may READ /data/x":         "/role/r is not a principal",
		"/user may READ /data/x":                "/user is not a principal",
		"/data/y may READ /data/x":              "/data/y is not a principal",
		"al*ce may READ /data/x":                `path "/user/al*ce"`,
		"nobody in /user may READ /data/x":      `"nobody" can be followed only by "under PATH" or "outside PATH"`,
		"nobody under may READ /data/x":         `"nobody" can be followed only by "under PATH" or "outside PATH"`,
		"nobody outside /data may READ /data/x": "/data cannot contain principals: use a path below /user or /workload",
		"everybody under user may READ /data/x": `path "user" must begin`,
	} {
		_, err := accessfile.ParseAssertions([]byte("\n# first\n"+text+"\n"), "x")
		if fault.KindOf(err) != fault.Invalid || !strings.HasPrefix(err.Error(), "x:3: "+want) {
			t.Errorf("%s\n\tgot  %v\n\twant x:3: %s...", text, err, want)
		}
	}
	if _, err := accessfile.ParseAssertions(make([]byte, accessfile.MaxAssertionsSize+1), "x"); fault.KindOf(err) != fault.Invalid {
		t.Errorf("a file that is too long: %v, want a fault.Invalid", err)
	}
	many := strings.Repeat("a may VIEW /\n", accessfile.MaxAssertions+1)
	if _, err := accessfile.ParseAssertions([]byte(many), "x"); err == nil || !strings.HasPrefix(err.Error(), "x:10001: too many assertions") {
		t.Errorf("too many assertions: %v, want a fault that says the line", err)
	}
}

// manyPaths is an oracle whose one principal may do the first operation on all
// paths but the last.
func manyPaths(t *testing.T, count int) accessfile.Oracle {
	paths := make([]string, count)
	for i := range paths {
		paths[i] = fmt.Sprintf("/data/%d", i)
	}
	return accessfile.Oracle{
		Principals: func(string) ([]string, error) { return []string{"/user/u"}, nil },
		Paths:      func(string) ([]string, error) { return paths, nil },
		Check: func(_ string, operations, asked []string) ([]uint32, error) {
			if n := len(operations) * len(asked); n > accessfile.MaxChecks {
				t.Errorf("asked for %d at once, want at most %d", n, accessfile.MaxChecks)
			}
			masks := make([]uint32, len(asked))
			for i := range masks {
				if asked[i] != paths[count-1] {
					masks[i] = 1
				}
			}
			return masks, nil
		},
	}
}

func TestCounterexamplesAreCounted(t *testing.T) {
	t.Parallel()
	const count = 12_000
	assertions, err := accessfile.ParseAssertions([]byte("u may VIEW,READ /data/**"), "x")
	if err != nil {
		t.Fatal(err)
	}
	results, err := accessfile.Evaluate(assertions, manyPaths(t, count))
	if err != nil {
		t.Fatal(err)
	}
	r := results[0]
	if r.Count != count+1 || len(r.Counterexamples) != accessfile.MaxCounterexamples || r.Passed {
		t.Errorf("%d counted, %d shown, passed %t; want %d, %d, false", r.Count, len(r.Counterexamples), r.Passed, count+1, accessfile.MaxCounterexamples)
	}
	want := accessfile.Counterexample{Principal: "/user/u", Operation: "Read", Path: "/data/9"}
	if diff := cmp.Diff(want, r.Counterexamples[9]); diff != "" {
		t.Errorf("the last shown: -want +got\n%s", diff)
	}
}

func TestPathsAreAskedInParts(t *testing.T) {
	t.Parallel()
	assertions, err := accessfile.ParseAssertions([]byte("u may VIEW /data/**"), "x")
	if err != nil {
		t.Fatal(err)
	}
	results, err := accessfile.Evaluate(assertions, manyPaths(t, 25_000))
	if err != nil {
		t.Fatal(err)
	}
	want := []accessfile.Counterexample{{Principal: "/user/u", Operation: "View", Path: "/data/24999"}}
	if diff := cmp.Diff(want, results[0].Counterexamples); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestOracleErrorsAreNoAnswers(t *testing.T) {
	t.Parallel()
	lost := fault.NotFound.New("lost")
	works := manyPaths(t, 1)
	for name, oracle := range map[string]accessfile.Oracle{
		"principals": {Principals: func(string) ([]string, error) { return nil, lost }},
		"paths":      {Principals: works.Principals, Paths: func(string) ([]string, error) { return nil, lost }},
		"check": {Principals: works.Principals, Paths: works.Paths,
			Check: func(string, []string, []string) ([]uint32, error) { return nil, lost }},
		"short": {Principals: works.Principals, Paths: works.Paths,
			Check: func(string, []string, []string) ([]uint32, error) { return nil, nil }},
	} {
		assertions, err := accessfile.ParseAssertions([]byte("nobody may VIEW /data/**"), "x")
		if err != nil {
			t.Fatal(err)
		}
		results, err := accessfile.Evaluate(assertions, oracle)
		if results != nil || name != "short" && !errors.Is(err, lost.Kind) || err == nil {
			t.Errorf("%s: got %v, %v; want its error", name, results, err)
		}
	}
}

func FuzzParseAssertions(f *testing.F) {
	f.Add([]byte("/user/hpe/alice may READ,WRITE /data/x # why\nnobody outside /user/hpe may VIEW /data/hpe/**\nonly a, b may SPEND /account/x"))
	f.Fuzz(func(t *testing.T, data []byte) {
		assertions, err := accessfile.ParseAssertions(data, "x")
		if err != nil {
			if fault.KindOf(err) != fault.Invalid {
				t.Errorf("%v is a fault.%s, want fault.Invalid", err, fault.KindOf(err))
			}
			return
		}
		if _, err := accessfile.Evaluate(assertions, manyPaths(t, 2)); err != nil {
			t.Error(err)
		}
		for _, a := range assertions {
			again, err := accessfile.ParseAssertions([]byte(a.Text), "x")
			if err != nil || len(again) != 1 || again[0].Text != a.Text {
				t.Errorf("%q is read again as %v, %v", a.Text, again, err)
			}
		}
	})
}
