package main

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/clitest"
)

var (
	listedCommand = regexp.MustCompile(`(?m)^  ([a-z][a-z0-9-]*) +[A-Z]`)
	invocation    = regexp.MustCompile(`(?:^|[\s(/])acquired ([^|;&)]+)`)
	mainTask      = regexp.MustCompile(`(?m)^\| \[[^]]+\]\((\S+\.md)\) \|`)
)

func commandTree() *cobra.Command {
	g := cli.DefaultGlobals()
	return cli.Root(g, nouns(g)...)
}

func commandsFrom(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, below := range cmd.Commands() {
		all = append(all, commandsFrom(below)...)
	}
	return all
}

// outputOf runs a command line that must succeed without a cluster.
func outputOf(t *testing.T, line string) string {
	t.Helper()
	args := strings.Fields(line)
	needed := func(g *cli.Globals) []*cobra.Command { return nounsFor(g, args) }
	var out, errOut bytes.Buffer
	if status := cli.Run(t.Context(), needed, args, strings.NewReader(""), &out, &errOut); status != cli.StatusDone {
		t.Fatalf("acquired %s: status %d: %s", line, status, &errOut)
	}
	return out.String()
}

func listsCommand(text string, cmd *cobra.Command) bool {
	_, usage, _ := strings.Cut(text, "Usage:")
	return slices.Contains(matches(listedCommand, usage), cmd.Name())
}

func TestHelpListsEverydayCommandsThenAll(t *testing.T) {
	if testing.Short() {
		t.Skip("it prints the help of every command")
	}
	for _, cmd := range commandsFrom(commandTree()) {
		path := strings.TrimPrefix(cmd.CommandPath(), "acquired")
		short, full := outputOf(t, path+" --help"), outputOf(t, path+" --help --all")
		if cmd.HasSubCommands() || cmd.Flags().Lookup("all") != nil {
			for line, want := range map[string]string{
				"help" + path:            short,
				"help" + path + " --all": full,
				"help --all" + path:      full,
				path + " --all -h":       full,
			} {
				if got := outputOf(t, line); got != want {
					t.Errorf("acquired %s: got\n%s\nwant\n%s", line, got, want)
				}
			}
		}
		if got, want := strings.Contains(short, cmd.CommandPath()+" --help --all"), short != full; got != want {
			t.Errorf("acquired%s --help mentions --all: got %t, want %t", path, got, want)
		}
		hasEveryday := slices.ContainsFunc(cmd.Commands(), help.IsEveryday)
		for _, verb := range cmd.Commands() {
			wantInFull := help.PreferredName(verb) == ""
			if got := listsCommand(full, verb); got != wantInFull {
				t.Errorf("--help --all lists %s: got %t, want %t", verb.CommandPath(), got, wantInFull)
			}
			wantInShort := help.IsEveryday(verb) || wantInFull && !hasEveryday
			if got := listsCommand(short, verb); got != wantInShort {
				t.Errorf("--help lists %s: got %t, want %t", verb.CommandPath(), got, wantInShort)
			}
			if !verb.IsAvailableCommand() {
				t.Errorf("%s is hidden from completion and suggestions: use help.Synonym", verb.CommandPath())
			}
		}
	}
}

func TestHelpListsWhatTheGuidesTeach(t *testing.T) {
	for _, test := range []struct {
		noun, verb string
		want       bool
	}{
		{"ledger", "hold", true},
		{"ledger", "capture", true},
		{"ledger", "refund", true},
		{"acl", "mkdir", true},
		{"acl", "who-can", true},
		{"acl", "allow", false}, // the guide uses "permission grant" instead
	} {
		listed := matches(listedCommand, outputOf(t, test.noun+" --help"))
		if got := slices.Contains(listed, test.verb); got != test.want {
			t.Errorf("acquired %s --help lists %s: got %t, want %t", test.noun, test.verb, got, test.want)
		}
	}
}

func TestTopHelpFitsAScreen(t *testing.T) {
	const rows, columns = 42, 80
	text := outputOf(t, "--help")
	if got := strings.Count(text, "\n"); got > rows {
		t.Errorf("got %d lines, want at most %d:\n%s", got, rows, text)
	}
	for line := range strings.SplitSeq(text, "\n") {
		if len(line) > columns {
			t.Errorf("got %d columns, want at most %d: %s", len(line), columns, line)
		}
	}
}

func TestSynonymsAreMarked(t *testing.T) {
	root := commandTree()
	bySummary := make(map[string]string)
	for _, cmd := range commandsFrom(root)[1:] {
		if preferred := help.PreferredName(cmd); preferred != "" {
			target, rest, err := root.Find(strings.Fields(preferred))
			if err != nil || len(rest) > 0 || help.PreferredName(target) != "" {
				t.Errorf("%s is a synonym of %q, which the help does not list", cmd.CommandPath(), preferred)
			}
			continue
		}
		if help.PreferredName(cmd.Parent()) != "" {
			continue
		}
		if other, taken := bySummary[cmd.Short]; taken {
			t.Errorf("%s and %s have the same summary: mark one with help.Synonym", other, cmd.CommandPath())
		}
		bySummary[cmd.Short] = cmd.CommandPath()
	}
}

func TestStartingPagesUseEverydayCommands(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join(repository, "docs/start/*.md"))
	if err != nil {
		t.Fatal(err)
	}
	tasks := matches(mainTask, clitest.ReadFile(t, filepath.Join(repository, "docs/README.md")))
	if len(tasks) == 0 {
		t.Fatal("docs/README.md has no table of tasks")
	}
	for _, task := range tasks {
		pages = append(pages, filepath.Join(repository, "docs", task))
	}
	root := commandTree()
	checked := 0
	for _, page := range append(pages, filepath.Join(repository, "README.md")) {
		for _, line := range documentCommands(t, page) {
			line = strings.ReplaceAll(line, " -- ", "; acquired ") // the command of a request
			for _, args := range matches(invocation, line) {
				checked++
				if cmd, _, _ := root.Find(strings.Fields(args)); !help.IsEveryday(cmd) {
					t.Errorf("%s uses %s, which --help does not list: mark it as everyday, or use another", page, cmd.CommandPath())
				}
			}
		}
	}
	if checked == 0 {
		t.Error("found no commands in the starting pages")
	}
}
