package accessfile_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"acquired/server/shared/accessfile"
)

// TestReferencePage: the example of docs/reference/access-file.md can be loaded, and the page has each
// field that a file may have.
func TestReferencePage(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile("../../../docs/reference/access-file.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(content)
	_, rest, _ := strings.Cut(page, "\n```yaml\n")
	example, _, found := strings.Cut(rest, "\n```\n")
	if !found {
		t.Fatal("the page has no example")
	}
	machineOf(t, mustParse(t, example))

	limitsPage, err := os.ReadFile("../../../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	limits := fmt.Sprintf("`acl load`: %d MiB, %d,%03d,%03d nodes", accessfile.MaxSize>>20, accessfile.MaxNodes/1_000_000, accessfile.MaxNodes/1000%1000, accessfile.MaxNodes%1000)
	if !strings.Contains(string(limitsPage), limits) {
		t.Errorf("docs/reference/limits.md does not say %q", limits)
	}

	fields := regexp.MustCompile(`unknown key "x" in (an? \w+): the valid keys are (.*)`)
	for _, file := range []string{
		"nodes: {/user/a: {x: 1}}",
		"nodes: {/user/a: {roles: [{x: 1}]}}",
		"nodes: {/user/a: {clauses: [{x: 1}]}}",
		"nodes: {/user/a: {annotations: [{x: 1}]}}",
		"nodes: {/user/a: {grants: [{x: 1}]}}",
		"nodes: {/user/a: {denials: [{x: 1}]}}",
	} {
		_, err := accessfile.Parse([]byte(file), "test")
		if err == nil {
			t.Errorf("%s: no error, want one that lists the fields", file)
			continue
		}
		listed := fields.FindStringSubmatch(err.Error())
		if listed == nil {
			t.Errorf("%s: %v, want a list of the fields", file, err)
			continue
		}
		_, table, _ := strings.Cut(page, "\n| field of "+listed[1]+" |")
		table, _, _ = strings.Cut(table, "\n\n")
		for field := range strings.SplitSeq(listed[2], ", ") {
			if !regexp.MustCompile("\n\\|[^|]*`" + field + "`").MatchString(table) {
				t.Errorf("docs/reference/access-file.md does not say what %s of %s is", field, listed[1])
			}
		}
	}
}
