package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Noun gathers verbs. By itself it only says which there are.
func Noun(name, short string, verbs ...*cobra.Command) *cobra.Command {
	noun := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  cobra.ArbitraryArgs,
		RunE:  runNoun,

		SuggestionsMinimumDistance: 2,
		// The word that is no verb is at fault, not the flags after it.
		FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
	}
	noun.AddCommand(verbs...)
	return noun
}

// runNoun is what a noun without a verb does: it says which verbs there are.
func runNoun(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		if output := cmd.Flag("output"); output == nil || output.Value.String() != string(FormatJSON) {
			cmd.SetOut(cmd.ErrOrStderr())
			_ = cmd.Help()
		}
		return HintHelp(cmd, Usage("%s needs a command", cmd.CommandPath()))
	}
	err := Usage("%s has no command %q", cmd.CommandPath(), args[0])
	if near := nearCommands(cmd, args[0]); len(near) > 0 {
		return WithHint(err, "did you mean %s?", strings.Join(near, " or "))
	}
	return HintHelp(cmd, err)
}

// nearCommands lists the commands that an unknown word may mean, from the best source that has
// any: a known guess, a similar subcommand of a noun, a topic, a similar noun, a verb of that name under any noun,
// or, if no noun was given, a similar verb.
func nearCommands(cmd *cobra.Command, word string) (near []string) {
	if guessed := guessedCommands(cmd, word); len(guessed) > 0 {
		return guessed
	}
	for _, verb := range cmd.Commands() {
		suggestForSynonyms(verb)
	}
	for _, name := range slices.Compact(cmd.SuggestionsFor(word)) {
		near = append(near, cmd.CommandPath()+" "+name)
	}
	if topical := topicCommands(cmd.Root(), word); len(topical) > 0 && (len(near) == 0 || !cmd.HasParent()) {
		return topical
	}
	if len(near) > 0 {
		return near
	}
	var similar []string
	for _, noun := range cmd.Root().Commands() {
		for _, verb := range noun.Commands() {
			if verb.Name() == word && verb.IsAvailableCommand() {
				near = append(near, verb.CommandPath())
			}
		}
		for _, name := range noun.SuggestionsFor(word) {
			similar = append(similar, noun.CommandPath()+" "+name)
		}
	}
	if len(near) > 0 || cmd.HasParent() {
		return near
	}
	return similar
}

// ArgumentsThenCommand is Arguments for a verb that takes a program's command line after "--".
// The arguments of that program may be empty.
func ArgumentsThenCommand(least, most int, names string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if dash := cmd.ArgsLenAtDash(); dash >= 0 && len(args) <= most {
			args = args[:min(max(dash+1, least), len(args))]
		}
		return Arguments(least, most, names)(cmd, args)
	}
}

// Arguments checks how many arguments a command has, and that none is empty; names
// is how its usage line calls them.
func Arguments(least, most int, names string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if least <= len(args) && len(args) <= most {
			return refuseEmptyArgument(cmd, args, names)
		}
		err := Usage("%s takes %s, got %d arguments", cmd.CommandPath(), names, len(args))
		return HintHelp(cmd, err)
	}
}
