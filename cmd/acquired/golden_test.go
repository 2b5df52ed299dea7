package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/clitest"
	"acquired/server/shared/release"
)

// wantGolden compares a text with a file, which -update writes.
func wantGolden(t *testing.T, file, got string) {
	t.Helper()
	if *update {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(clitest.ReadFile(t, file), got); diff != "" {
		t.Errorf("%s (-file +got; go test -run %s ./cmd/acquired -update rewrites it):\n%s", file, t.Name(), diff)
	}
}

// TestAnswers holds what commands print, in each form. A file is a session with a
// node of its own, of which the lines after "$ " are commands. Each is run with -o
// $FORM, which ids that may be used once can have in them.
func TestAnswers(t *testing.T) {
	needProgram(t)
	sessions, err := filepath.Glob("testdata/answers/*.txt")
	if err != nil || len(sessions) == 0 {
		t.Fatalf("there are no sessions: %v", err)
	}
	for _, file := range sessions {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			run := startDev(t)
			var b strings.Builder
			for line := range strings.Lines(clitest.ReadFile(t, file)) {
				command, ok := strings.CutPrefix(line, "$ ")
				switch {
				case ok:
					b.WriteString(line)
					for _, form := range []cli.Format{cli.FormatTable, cli.FormatJSON, cli.FormatYAML, cli.FormatCSV} {
						fmt.Fprintf(&b, "%s\n", run(string(form), strings.TrimSpace(command)))
					}
				case strings.HasPrefix(line, "#"):
					b.WriteString(line)
				}
			}
			wantGolden(t, file, b.String())
		})
	}
}

// startDev starts a node and gives what runs a command with it and gives all that
// the command prints.
func startDev(t *testing.T) func(form, command string) string {
	t.Helper()
	home := t.TempDir()
	environment := append(os.Environ(), "ACQUIRED_HOME="+home, "ACQUIRED_CONTEXT=", "SSH_AUTH_SOCK=")
	agent := exec.Command("acquired", "agent", "--dev", "--base-port", fmt.Sprint(clitest.FreePorts(t, 1)))
	agent.Env = environment
	if _, err := run(t, agent).Read(make([]byte, 1)); err != nil {
		t.Fatalf("the agent ended before it was ready: %v", err)
	}
	return func(form, command string) string {
		cmd := exec.Command("sh", "-c", command+" -o $FORM")
		cmd.Dir = home
		cmd.Env = append(environment, "FORM="+form)
		output, err := cmd.CombinedOutput()
		if err != nil {
			output = fmt.Appendf(output, "[%v]\n", err)
		}
		return masked(strings.ReplaceAll(string(output), home, "HOME"))
	}
}

// unsteady is what another run prints otherwise: times, keys, ids that were made,
// and so how wide a column is.
var unsteady = []struct {
	pattern *regexp.Regexp
	mask    string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`), "TIME"},
	{regexp.MustCompile(`\b[0-9a-f]{32}([0-9a-f]{32})?\b`), "HEX"},
	{regexp.MustCompile(`\b[a-z2-7]{16}\+[0-9a-f]{8}\+[\w+/]+`), "KEY"},
	{regexp.MustCompile(`\b[a-z2-7]{16}([a-z2-7]{10})?\b`), "ID"},
	{regexp.MustCompile(`\bey[\w-]+\.[\w.-]+`), "TOKEN"},
	{regexp.MustCompile(`(?m)(^|: )["']?[\w-]{43}"?( |,|$)`), "${1}KEY$2"},
	{regexp.MustCompile(`— (ID|\w+) [\w+/=]+`), "— SIGNATURE"},
	{regexp.MustCompile(`\b(created"?: |entry: )\d{2,}`), "${1}N"},
	{regexp.MustCompile(`127\.0\.0\.1:\d+`), "ADDRESS"},
	{regexp.MustCompile(`\b((index|applied|lag|size)"?:? +)\d+`), "${1}N"},
	{regexp.MustCompile(`(?m)^(\d+ |(node1 .*(yes|no)|node1) +\d+)`), "N "},
	{regexp.MustCompile(`\b((age|clock_offset)_milliseconds"?: )-?\d+`), "${1}N"},
	{regexp.MustCompile(regexp.QuoteMeta(release.Version())), "VERSION"},
	{regexp.MustCompile(`\b[\d.]+m?s( +TIME +VERSION)`), "AGE$1"},
	{regexp.MustCompile(`((?:gossip_keys|authorities)"?:[\s\["-]+)[a-z2-7]{8}`), "${1}KEY"},
	{regexp.MustCompile(`(\S) {2,}`), "$1  "},
	{regexp.MustCompile(`\b((open|final)  )\d{4}-\d\d-\d\d`), "${1}DAY"},
	{regexp.MustCompile(`\d+,\d+,(VERSION),\d+,TIME,[a-z2-7]{8},[a-z2-7]{8},-?\d+`), "N,N,$1,AGE,TIME,KEY,KEY,N"},
	{regexp.MustCompile(`(\.tar),\d+,ID,node1,\d+`), "$1,N,ID,node1,N"},
}

func masked(output string) string {
	for _, u := range unsteady {
		output = u.pattern.ReplaceAllString(output, u.mask)
	}
	return output
}
