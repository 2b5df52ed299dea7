package configfile

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"acquired/proto/fault"
)

var update = flag.Bool("update", false, "rewrite the JSON Schema in docs/reference")

func parse(file string) ([]*Node, error) { return Parse([]byte(file), "f", func() {}) }

// encode returns the canonical form of a file.
func encode(t *testing.T, nodes []*Node) string {
	t.Helper()
	file := []byte(Header)
	for _, n := range nodes {
		var err error
		if file, err = Append(file, n); err != nil {
			t.Fatal(err)
		}
	}
	return string(file)
}

func TestMistakesAreRefusedWithTheirLine(t *testing.T) {
	t.Parallel()
	for section, says := range map[string]string{
		"membres: []":                        `unknown key "membres" in /project/a`,
		"project: {titel: x}":                `unknown key "titel" in project`,
		"clauses: []":                        "acl load",
		"account: {}":                        `/project/a cannot have "account"`,
		"project: {title: '', title: x}":     `duplicate key "title"`,
		"caps: {members: {}, members: {}}":   `duplicate key "members"`,
		"members:":                           "members has no value",
		"members: /user/a":                   "members must be a list",
		"members: [ann]":                     "not a full path below /user or /workload",
		"members: [/user/a, /user/a/]":       "/user/a is listed twice",
		"members: [{deputy: true}]":          `requires a value for "principal"`,
		"project: {title: 2024}":             "put it in quotes",
		"project: {title: !!binary eA==}":    "put it in quotes",
		"project: {title: &a x}":             "anchors",
		"project: {archived: no}":            "true or false",
		"caps: {default: 1,000}":             `unknown key "000"`,
		"caps: {default: '1,000'}":           "two ways",
		"caps: {default: 1.000}":             "two ways",
		"caps: {default: '0,5'}":             "not a number",
		"caps: {default: 010}":               "not a number",
		"caps: {default: 1e3}":               "not a number",
		"caps: {default: -1}":                "not a number",
		"caps: {default: 5 USD}":             "not a number",
		"caps: {default: ''}":                "not a number",
		"caps: {start: 2027-01-02}":          "UTC offset",
		"caps: {start: 2027-01-02 10:00:00}": "UTC offset",

		"quotas: {/resource/a: {total: 1 000}}":               "not a quantity",
		"quotas: {/resource/a: {total: 1.500 TB}}":            "two ways",
		"quotas: {/resource/a: {}, /resource/a/: {}}":         "duplicate key",
		"grants: [{allow: Reed, to: /user/a}]":                `"Reed" is not one of`,
		"grants: [{allow: [], to: /user/a}]":                  `requires a value for "allow"`,
		"payers: [{resources: [/resource], most: ~}]":         "most has no value",
		"caps: {members: {/user/a: 1, <<: {a: b}}}":           "not a full path",
		"project: {title: " + strings.Repeat("x", 9000) + "}": "too long",
	} {
		_, err := parse("nodes:\n  /project/a:\n    " + section + "\n")
		if fault.KindOf(err) != fault.Invalid || !strings.HasPrefix(err.Error(), "f:3: ") || !strings.Contains(err.Error(), says) {
			t.Errorf("%.60s: got %v, want line 3 and %q", section, err, says)
		}
	}
}

func TestLinesCountFromTheStartOfALargeFile(t *testing.T) {
	t.Parallel()
	file := []byte("# comment\nnodes:\n")
	for i := range 10_000 {
		file = fmt.Appendf(file, "  /user/u%d:\n", i)
	}
	_, err := parse(string(file) + "  /user/u7:\n")
	if want := "f:10003: /user/u7 is listed twice, first on line 10"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestEntriesAreCountedAcrossTheFile(t *testing.T) {
	t.Parallel()
	const nodes = 20
	tiers := strings.Repeat("{},", maxEntries/nodes-2) // the plan and the metric are entries too
	file := []byte(Header)
	for i := range nodes {
		file = fmt.Appendf(file, "  /resource/r%d:\n    prices: [{name: a, metrics: [{name: a, tiers: [%s]}]}]\n", i, tiers)
	}
	_, err := parse(string(file) + "  /project/a:\n    quotas: {/resource/r0: {}}\n")
	if want := "f:43: too many entries"; fault.KindOf(err) != fault.Invalid || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestSpellingsOfOneValueAreEqual(t *testing.T) {
	t.Parallel()
	const want = `nodes:
  /project/a:
    members: [/user/a]
    caps: {default: unlimited, start: "2027-01-02T09:00:00Z", members: {/user/a: 12345678901234567890.5}}
    grants: [{allow: Read, to: /project/a}]
`
	for _, file := range []string{
		want,
		strings.ReplaceAll(want, "\n", "\r\n"),
		`{"nodes": {"/project/a": {"members": [{"principal": "/user/a"}], "grants": [{"allow": ["READ"], "to": "/role/in/a/+member"}],
			"caps": {"default": "Unlimited", "start": "2027-01-02 10:00:00+01:00", "members": {"/user/a": 12345678901234567890.50}}}}}`,
	} {
		nodes, err := parse(file)
		if err != nil {
			t.Fatal(err)
		}
		if got := encode(t, nodes); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

func TestSchemaIsCurrent(t *testing.T) {
	t.Parallel()
	const name = "../../../docs/reference/settings.schema.json"
	want, err := Schema()
	if err == nil && *update {
		err = os.WriteFile(name, want, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(name); string(got) != string(want) {
		t.Errorf("%s is out of date (%v): run go test ./server/shared/configfile -update", name, err)
	}
}

func TestReferencePageHasEveryKey(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/settings-file.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range slices.Concat(slices.Collect(maps.Values(fieldsByType()))...) {
		if !strings.Contains(string(page), "`"+f.key+"`") {
			t.Errorf("the page lacks the key %s", f.key)
		}
	}
	for _, block := range strings.Split(string(page), "```yaml\n")[1:] {
		example, _, _ := strings.Cut(block, "```")
		if _, err := parse(example); err != nil {
			t.Error(err)
		}
	}
}

func FuzzParse(f *testing.F) {
	example, err := os.ReadFile("../../../docs/examples/tenant.yaml")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(example))
	f.Fuzz(func(t *testing.T, file string) {
		nodes, err := parse(file)
		if err != nil {
			return
		}
		again, err := parse(encode(t, nodes))
		if err != nil || encode(t, again) != encode(t, nodes) {
			t.Errorf("the canonical form is not read back: %v\n%s", err, encode(t, nodes))
		}
	})
}
