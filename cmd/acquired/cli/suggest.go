package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli/help"
)

// longWord is the length from which a mistyped noun may differ by two letters. A verb may differ by only one,
// because the prefix "un" would reverse its meaning.
const longWord = 7

// hintVerbs adds the hint for an unknown word after a noun: what it may mean, and the noun's verbs.
func hintVerbs(noun *cobra.Command, args []string, err error) error {
	noun = preferred(noun)
	return hintSuggestion(noun, suggest(noun, strings.ToLower(args[0]), args[1:]), err)
}

// verbError is a missing or unknown verb, with the command lines that were suggested for it.
type verbError struct {
	error
	suggested []string
}

func (e *verbError) Unwrap() error { return e.error }

// refuseFlagWithoutVerb returns the error for a noun that has a flag in place of a verb, as in "usage --mine".
func refuseFlagWithoutVerb(noun *cobra.Command, line []string) error {
	flags := unknownFlags(noun, line)
	if !help.IsNoun(noun) || !noun.HasParent() || noun.Flags().NArg() > 0 || len(flags) == 0 {
		return nil
	}
	err := Usage("%s needs a command, and has no flag --%s", noun.CommandPath(), Printable(flags[0]))
	noun = preferred(noun)
	return hintSuggestion(noun, suggestForFlag(noun, flags[0]), err)
}

// suggestForFlag suggests verbs for a flag that was given to a noun. It prefers verbs with the flag's name, then a
// known guess, then verbs that accept the flag, and finally the list verb.
func suggestForFlag(noun *cobra.Command, flag string) string {
	accepting := slices.DeleteFunc(slices.Clone(noun.Commands()), func(verb *cobra.Command) bool { return verb.Flag(flag) == nil })
	if list := childNamed(noun, "list"); slices.Contains(accepting, list) {
		accepting = []*cobra.Command{list}
	}
	return cmp.Or(
		joinCommands(verbsNamed(noun, []string{flag}), nil),
		guessedCommands(noun, flag),
		joinCommands(accepting, nil),
		suggest(noun, "list", nil))
}

// hintSuggestion adds a "did you mean" hint and the noun's verbs to err. The top-level commands are listed only if
// there is no suggestion.
func hintSuggestion(noun *cobra.Command, suggestion string, err error) error {
	var lines, suggested []string
	if suggestion != "" {
		suggested = strings.Split(suggestion, " or ")
		lines = append(lines, "did you mean "+suggestion+"?")
	}
	if noun.HasParent() || len(lines) == 0 {
		lines = append(lines, describeVerbs(noun))
	}
	return WithHint(&verbError{err, suggested}, "%s", strings.Join(lines, "\n      "))
}

// hintAfterHelp adds the error for an unknown verb to the noun's help, which cobra prints for "project invite --help".
func hintAfterHelp(root *cobra.Command) {
	printHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		var err error
		if words := cmd.Flags().Args(); help.IsNoun(cmd) && len(words) > 0 {
			err = runNoun(cmd, words) // before the help hides the uncommon verbs
		}
		printHelp(cmd, args)
		if err != nil {
			cmd.PrintErrf("\n%v\nhint: %s\n", err, HintOf(err))
		}
	})
}

func describeVerbs(noun *cobra.Command) string {
	var names []string
	isAlias := help.PreferredName(noun) != "" // its verbs are aliases too
	for _, verb := range noun.Commands() {
		if verb.IsAvailableCommand() && (isAlias || help.PreferredName(verb) == "") {
			names = append(names, verb.Name())
		}
	}
	return fmt.Sprintf("the commands of %s: %s", noun.CommandPath(), strings.Join(names, ", "))
}

// suggest returns the commands that an unknown word may mean, from the best source that has any, or "".
// After a noun it looks at no other noun's verbs, because they act on something else.
func suggest(noun *cobra.Command, word string, rest []string) string {
	if !noun.HasParent() {
		return suggestNoun(noun, word, rest)
	}
	if guessed := guessedCommands(noun, word); guessed != "" {
		return guessed
	}
	if family, ok := familyOf(word); ok {
		return cmp.Or(
			suggestSwapped(noun, word, rest),
			joinCommands(family.verbsIn(noun), nil),
			joinCommands(verbsNamed(noun, family.related), nil))
	}
	if change := childNamed(noun, "change"); word == "set" && change != nil {
		return preferred(change).CommandPath()
	}
	nouns := nounsNamed(noun, word)
	if top := childNamed(noun.Root(), word); top != nil && len(nouns) == 0 {
		nouns = []*cobra.Command{top}
	}
	if list := childNamed(noun, plural(word)); list != nil && preferred(list) == list {
		nouns = []*cobra.Command{list} // "slurm account" is about Slurm's accounts, not the ledger's
	}
	return cmp.Or(
		suggestSwapped(noun, word, rest),
		joinCommands(nouns, rest),
		joinCommands(similarCommands(noun, word), rest),
		fundsCommands(noun, word),
		suggestList(noun))
}

// suggestList returns the list verb of a noun that was typed in the plural, as in "project members physics".
func suggestList(noun *cobra.Command) string {
	if noun.CalledAs() != plural(noun.Name()) {
		return ""
	}
	return joinCommands(verbsNamed(noun, []string{"list"}), nil)
}

// suggestNoun is suggest for the first word of a command line.
func suggestNoun(root *cobra.Command, word string, rest []string) string {
	if len(word) >= longWord {
		root.SuggestionsMinimumDistance = 2
	}
	var same, similar []*cobra.Command
	for _, noun := range root.Commands() {
		same = append(same, verbsNamed(noun, []string{word})...)
		similar = append(similar, similarCommands(noun, word)...)
	}
	if _, ok := familyOf(word); ok {
		return suggestSwapped(root, word, rest) // nearly every noun has such a verb
	}
	return cmp.Or(
		suggestSwapped(root, word, rest),
		topicCommands(topics, word),
		joinCommands(nounsNamed(root, word), rest),
		joinCommands(same, nil),
		joinCommands(similarCommands(root, word), rest),
		joinCommands(similar, nil))
}

// suggestSwapped returns the commands for a verb that comes before its noun, as in "delete user" and "add-member".
func suggestSwapped(parent *cobra.Command, verb string, rest []string) string {
	if before, after, ok := strings.Cut(verb, "-"); ok {
		verb, rest = before, []string{after}
	}
	if len(rest) == 0 {
		return ""
	}
	var found []*cobra.Command
	for _, noun := range nounsNamed(parent, rest[0]) {
		if (verb == "get" || verb == "show") && rest[0] != noun.Name() {
			verb = "list" // the noun is in the plural
		}
		if cmd := childNamed(noun, verb); cmd != nil {
			found = append(found, cmd)
		} else if _, ok := familyOf(verb); ok {
			return cmp.Or(suggest(noun, verb, nil), preferred(noun).CommandPath())
		}
	}
	return joinCommands(found, nil)
}

// nounsNamed returns the nouns called word below parent, the nearest one in each branch.
func nounsNamed(parent *cobra.Command, word string) (nouns []*cobra.Command) {
	if noun := childNamed(parent, word); noun != nil && help.IsNoun(noun) {
		return []*cobra.Command{noun}
	}
	for _, child := range parent.Commands() {
		nouns = append(nouns, nounsNamed(child, word)...)
	}
	return nouns
}

// similarCommands returns the commands of a noun that start with a word, differ from it by a typo,
// or have its letters in another order.
func similarCommands(noun *cobra.Command, word string) []*cobra.Command {
	sortedLetters := func(s string) string { return string(slices.Sorted(slices.Values([]rune(s)))) }
	names := noun.SuggestionsFor(word)
	for _, cmd := range noun.Commands() {
		if sortedLetters(cmd.Name()) == sortedLetters(word) {
			names = append(names, cmd.Name())
		}
	}
	return verbsNamed(noun, names)
}

// joinCommands joins the preferred names of commands with "or". A noun gets its verb from the words that follow.
func joinCommands(commands []*cobra.Command, rest []string) string {
	var paths []string
	for _, cmd := range commands {
		cmd, _, _ = preferred(cmd).Find(rest)
		if path := preferred(cmd).CommandPath(); !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return strings.Join(paths, " or ")
}

// preferred returns the command that cmd is a synonym of, or else cmd.
func preferred(cmd *cobra.Command) *cobra.Command {
	name := help.PreferredName(cmd)
	if name == "" {
		return cmd
	}
	if found, rest, err := cmd.Root().Find(strings.Fields(name)); err == nil && len(rest) == 0 {
		return found
	}
	return cmd
}
