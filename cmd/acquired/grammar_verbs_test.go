package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/clitest"
)

var usualSynonyms = [][]string{
	{"create", "add", "new"},
	{"list", "ls"},
	{"show", "get", "describe", "view", "info"},
	{"change", "update", "edit"},
	{"rm", "remove", "delete"},
}

// isNoun reports whether a command only gathers verbs. Some verbs, such as audit, have verbs below them too.
func isNoun(cmd *cobra.Command) bool {
	return help.IsNoun(cmd) || cmd.Name() == "completion"
}

// tryWords returns the verb that the words would run, or else the hint that they get.
func tryWords(from *cobra.Command, words ...string) (verb *cobra.Command, hint string) {
	cmd, rest, _ := from.Find(words)
	if isNoun(cmd) && len(rest) > 0 {
		return nil, cli.HintOf(cmd.RunE(cmd, rest))
	}
	return cmd, ""
}

func TestGrammarSynonymsWorkWhereTheyHaveOneMeaning(t *testing.T) {
	for _, noun := range commandsFrom(commandTree()) {
		for _, words := range usualSynonyms {
			meanings := slices.DeleteFunc(slices.Clone(noun.Commands()), func(verb *cobra.Command) bool {
				return !slices.Contains(words, verb.Name())
			})
			for _, word := range words {
				verb, hint := tryWords(noun, word)
				switch {
				case len(meanings) == 0, verb != nil && verb.Name() == word:
				case verb == nil && !strings.Contains(hint, " or acquired "):
					t.Errorf("%s %s neither runs nor offers a choice: %s", noun.CommandPath(), word, hint)
				case verb != nil && (len(meanings) > 1 || verb != meanings[0]):
					t.Errorf("%s %s runs %s, which is a guess", noun.CommandPath(), word, verb.CommandPath())
				}
			}
		}
	}
}

// People expect create to refuse a name that is taken.
func TestGrammarSynonymsDoNotOverwrite(t *testing.T) {
	for _, verb := range commandsFrom(commandTree()) {
		overwrites := slices.Contains([]string{"put", "set", "change"}, verb.Name())
		if overwrites && slices.ContainsFunc([]string{"create", "add", "new"}, verb.HasAlias) {
			t.Errorf("%s overwrites, but is also called %q", verb.CommandPath(), verb.Aliases)
		}
	}
}

func TestGrammarGuessesFollowRealNouns(t *testing.T) {
	root := commandTree()
	row := regexp.MustCompile(`\{"([^"]+)", "[^"]+", "`)
	names := matches(row, clitest.ReadFile(t, "cli/guess.go"))
	if len(names) == 0 {
		t.Fatal("found no guesses")
	}
	for _, name := range names {
		noun, _, _ := root.Find(strings.Fields(name))
		if noun.CommandPath() != "acquired "+name || !noun.HasSubCommands() || isSynonym(noun) {
			t.Errorf("%q is not the preferred name of a noun", name)
		}
	}
}

func TestGrammarNoWordNamesTwoCommands(t *testing.T) {
	for _, cmd := range commandsFrom(commandTree())[1:] {
		for _, word := range append([]string{cmd.Name()}, cmd.Aliases...) {
			if got, _ := tryWords(cmd.Parent(), word); got != cmd {
				t.Errorf("%q names both %s and %s", word, cmd.CommandPath(), got.CommandPath())
			}
		}
	}
}

func TestGrammarUnknownVerbListsTheVerbs(t *testing.T) {
	for _, noun := range commandsFrom(commandTree())[1:] {
		if !noun.HasSubCommands() || isSynonym(noun) {
			continue
		}
		words := slices.Repeat([]string{"frobnicate"}, 9) // more than a verb takes
		_, hint := tryWords(noun, words...)
		if !isNoun(noun) {
			hint = cli.HintOf(noun.ValidateArgs(words))
		}
		listed := strings.Fields(strings.ReplaceAll(hint, ",", ""))
		for _, verb := range noun.Commands() {
			if got, want := slices.Contains(listed, verb.Name()), !isSynonym(verb); got != want {
				t.Errorf("the hint lists %s: got %t, want %t: %s", verb.CommandPath(), got, want, hint)
			}
		}
	}
}

// isSynonym reports whether a command, or a noun above it, has a preferred name.
func isSynonym(cmd *cobra.Command) bool {
	return cmd != nil && (help.PreferredName(cmd) != "" || isSynonym(cmd.Parent()))
}

func TestGrammarGuessesLeadToTheCommand(t *testing.T) {
	root := commandTree()
	for guess, want := range map[string]string{
		"account new":           "runs account create",
		"invoice create":        "runs invoice issue",
		"roles ls":              "runs role list",
		"queue delete":          "runs queue rm",
		"user delete":           "runs user rm",
		"quota get":             "runs quota list",
		"identity source add":   "did you mean identity source put?",
		"project payer new":     "did you mean project payer set?",
		"ledger account create": "did you mean account create?",
		"ledger account list":   "did you mean account list?",
		"queue show":            "runs queue show",
		"identity logout":       "did you mean logout?",
		"user login":            "did you mean login?",
		"user password":         "did you mean identity password?",
		"queue submit":          "did you mean job submit?",
		"allocation end":        "did you mean allocation cancel?",
		"allocation revoke":     "did you mean allocation cancel?",
		"aloction list":         "did you mean allocation list?",
		"role add":              "did you mean role create or role grant?",
		"job history":           "did you mean job list or job show?",
		"resource edit":         "runs resource create",
		"role members":          "the commands of role: create, grant, list, require-two-factor, revoke, rm, show, two-factor-status",
		"budget add":            "did you mean budget set?", // it would not add to the budget
		"account delete":        "did you mean account close?",
		"drive delete":          "did you mean drive remove or drive rm?",
		"project join":          "did you mean project invitation accept CODE or request make -- project member add PROJECT YOU?",
		"project restore":       "did you mean project unarchive?",
		"project add-member":    "did you mean project member add?",
		"project lsit":          "did you mean project list?",
		"get projects":          "did you mean project list?",
		"delete user ada":       "did you mean user rm?",
		"ssh-key add":           "did you mean identity ssh-key add?",
		"job create-queu":       "did you mean queue create?",
		"project suspend":       "did you mean project archive?",
		"project resume":        "did you mean project unarchive?",
		"usage me":              "did you mean usage report --by person?",
		"budget remaining":      "did you mean allocation list?",
		"allocation limit":      "did you mean project cap set PROJECT AMOUNT --member PERSON or budget set or quota set?",
		"quota join":            "the commands of quota: list, rm, set",
	} {
		verb, hint := tryWords(root, strings.Fields(guess)...)
		got, _, _ := strings.Cut(hint, "\n")
		if verb != nil {
			got = "runs " + verb.CommandPath()
		}
		got = strings.ReplaceAll(got, "acquired ", "")
		if got != want {
			t.Errorf("%s: got %q, want %q", guess, got, want)
		}
	}
}
