package cli_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
)

// These tests build commands as another program does, without declaring types. They use only exported
// names, and also pass at fbf0d770.

// runUndeclared runs a command below a noun, and returns its output.
func runUndeclared(t *testing.T, noun string, cmd *cobra.Command, words ...string) string {
	t.Helper()
	t.Setenv("ACQUIRED_HOME", t.TempDir())
	t.Setenv("ACQUIRED_CONTEXT", t.TempDir()+"/missing.yaml")
	nouns := func(*cli.Globals) []*cobra.Command { return []*cobra.Command{cli.Noun(noun, "", cmd)} }
	var out, errOut bytes.Buffer
	if status := cli.Run(t.Context(), nouns, words, nil, &out, &errOut); status != 0 {
		t.Errorf("%q exited with %d: %s", words, status, &errOut)
	}
	return out.String()
}

func printArguments(cmd *cobra.Command, args []string) error {
	cmd.Print(strings.Join(args, " "))
	return nil
}

func TestUndeclaredArguments(t *testing.T) {
	for _, c := range []struct{ noun, use, given, want string }{
		{"project", "show PATH", "physics/lab", "/project/physics/lab"},
		{"project", "give PROJECT NAME ROLE", "physics ada developer", "/project/physics ada developer"},
		{"ledger", "open-account PATH", "lab/grant", "/account/lab/grant"},
		{"drive", "sign PATH NAME...", "sky a b", "/data/sky a b"},
		{"slurm", "bind PROJECT ACCOUNT", "physics phys", "/project/physics phys"},
		{"acl", "review PATH", "physics", "/project/physics"},
		{"user", "create PATH", "ada", "/user/ada"},
		{"site", "show PATH", "physics", "physics"},
		{"site", "show [project]", "physics", "physics"},
		{"site", "book RESOURCE[=AMOUNT]...", "a b=2", "/resource/a /resource/b=2"},
		{"site", "launch NAME QUEUE... [-- COMMAND...]", "fit a b -- true", "fit /queue/a /queue/b true"},
		{"site", "pay NAME AMOUNT", "1,000.50 1,000.50", "1,000.50 1000.50"},
		{"site", "pay NAME [REASON] [AMOUNT]", "a 1,000.50", "a 1000.50"},
		{"site", "pay FROM TO AMOUNT", "a 1,000.50 --share b", "a 1000.50"},
		{"site", "pay PROJECT [QUEUE] AMOUNT...", "a 5", "/project/a 5"},
		{"site", "cap CEILING PROJECT", "5 2031", "5 /project/2031"},
		{"site", "login PRINCIPAL", "ada", "ada"},
	} {
		cmd := &cobra.Command{Use: c.use, RunE: printArguments}
		cmd.Flags().String("share", "", "")
		words := slices.Concat([]string{c.noun, cmd.Name()}, strings.Fields(c.given))
		if got := runUndeclared(t, c.noun, cmd, words...); got != c.want {
			t.Errorf("%s %s with %q: got %q, want %q", c.noun, c.use, c.given, got, c.want)
		}
	}
}

func TestUndeclaredFlags(t *testing.T) {
	for _, c := range []struct {
		noun, flag, help string
		isList           bool
		given, want      string
	}{
		{"site", "resource", "", false, "cpu", "/resource/cpu"},
		{"ledger", "resource", "", false, "cpu", "cpu"},
		{"slurm", "account", "", false, "phys", "phys"},
		{"acl", "to", "", false, "a,b", "/role/a,/role/b"},
		{"source", "member", "", true, "staff=physics", "[staff=/project/physics]"},
		{"site", "overdraft", "", false, "1,000.50", "1000.50"},
		{"site", "split", "NAME=AMOUNT", true, "a=1,000.50", "[a=1000.50]"},
		{"site", "resource", "RESOURCE=AMOUNT", true, "cpu=1,000.50", "[/resource/cpu=1000.50]"},
		{"site", "to", "the last month to print", false, "March 2031", "2031-03"},
		{"site", "project", "the last month's project", false, "physics", "/project/physics"},
		{"site", "since", "the start. A date includes that day (UTC)", false, "4 Mar 2031", "2031-03-04"},
		{"site", "since", "the start", false, "4 Mar 2031", "4 Mar 2031"},
	} {
		cmd := &cobra.Command{Use: "verb", RunE: printArguments}
		if c.isList {
			cmd.Flags().StringArray(c.flag, nil, c.help)
		} else {
			cmd.Flags().String(c.flag, "", c.help)
		}
		runUndeclared(t, c.noun, cmd, c.noun, "verb", "--"+c.flag, c.given)
		if got := cmd.Flag(c.flag).Value.String(); got != c.want {
			t.Errorf("%s --%s %q with the help %q: got %q, want %q", c.noun, c.flag, c.given, c.help, got, c.want)
		}
	}
}

func TestUndeclaredListingsDefaultToYourOwn(t *testing.T) {
	for use, want := range map[string]string{
		"show PATH":         "show [PATH]",
		"list PRINCIPAL...": "list [PRINCIPAL]...",
		"show NAME":         "show NAME",
	} {
		cmd := &cobra.Command{Use: use, RunE: printArguments}
		if help := runUndeclared(t, "project", cmd, "project", cmd.Name(), "--help"); !strings.Contains(help, want) {
			t.Errorf("the help lacks %q:\n%s", want, help)
		}
	}
}

func TestUndeclaredCommandKeepsItsCompletion(t *testing.T) {
	for use, want := range map[string]bool{"drain QUEUE": true, "drain PATH QUEUE": false} {
		cmd := &cobra.Command{Use: use, RunE: printArguments}
		cmd.ValidArgsFunction = cobra.FixedCompletions([]string{"night"}, cobra.ShellCompDirectiveNoFileComp)
		offered := runUndeclared(t, "site", cmd, cobra.ShellCompRequestCmd, "site", "drain", "")
		if got := strings.HasPrefix(offered, "night\n"); got != want {
			t.Errorf("%s used its own completion: got %t, want %t", use, got, want)
		}
	}
}
