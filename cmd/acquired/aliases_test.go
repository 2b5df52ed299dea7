package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
)

func TestAliasesAreTheirPreferredCommands(t *testing.T) {
	root := cli.Noun("acquired", "", nouns(cli.DefaultGlobals())...)
	describe := func(cmd *cobra.Command) string {
		arguments := strings.TrimPrefix(cmd.Use, cmd.Name())
		return strings.Join([]string{arguments, cmd.Short, cmd.Long, cmd.Example, cmd.Flags().FlagUsages()}, "\n")
	}
	for _, a := range aliases {
		cmd := descend(root, strings.Fields(a.name))
		preferred := descend(root, strings.Fields(a.preferred))
		if help.IsNoun(cmd) && help.IsNoun(preferred) {
			continue
		}
		if diff := cmp.Diff(describe(preferred), describe(cmd)); diff != "" {
			t.Errorf("%s differs from %s (-want +got):\n%s", a.name, a.preferred, diff)
		}
	}
}

// The cluster refuses the retry of a write with a time such as +30d if the name in its fingerprint has changed.
func TestFingerprintsKeepTheirNames(t *testing.T) {
	root := commandTree()
	for name, want := range map[string]string{
		"role grant":           "acquired acl grant",
		"acl grant":            "acquired acl grant",
		"identity apply-role":  "acquired identity apply-role",
		"invoice issue":        "acquired ledger invoice issue",
		"ledger invoice issue": "acquired ledger invoice issue",
		"invoice pay":          "acquired ledger invoice pay",
		"invoice credit":       "acquired ledger invoice credit",
		"invoice void":         "acquired ledger invoice void",
		"ledger hold":          "acquired ledger hold",
	} {
		got := help.FingerprintPath(descend(root, strings.Fields(name)))
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestHelpOfAnAliasedNounListsItsVerbs(t *testing.T) {
	for noun, verb := range map[string]string{"usage plan": "withdraw", "ledger invoice": "void"} {
		var text strings.Builder
		root := commandTree()
		root.SetOut(&text)
		root.SetArgs(strings.Fields(noun + " --help"))
		if err := root.Execute(); err != nil || !strings.Contains(text.String(), "\n  "+verb+" ") {
			t.Errorf("%s --help: got %v and this text, want it to list %s:\n%s", noun, err, verb, text.String())
		}
	}
}
