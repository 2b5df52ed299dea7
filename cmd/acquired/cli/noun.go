package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli/help"
)

// Noun returns a command that groups verbs. Run without a verb, it prints its help and fails.
func Noun(name, short string, verbs ...*cobra.Command) *cobra.Command {
	noun := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  cobra.ArbitraryArgs,
		RunE:  runNoun,

		Annotations:                help.Noun(),
		SuggestionsMinimumDistance: 1,
		// Report the unknown verb, rather than the flags that follow it.
		FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
	}
	noun.AddCommand(verbs...)
	return noun
}

// runNoun handles a missing or unknown verb. It always returns a usage error.
func runNoun(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		if output := cmd.Flag("output"); output == nil || output.Value.String() != string(FormatJSON) {
			cmd.SetOut(cmd.ErrOrStderr())
			_ = cmd.Help()
		}
		if !cmd.HasParent() {
			return HintHelp(cmd, Usage("a command is required"))
		}
		return HintHelp(cmd, Usage("%s needs a command", cmd.CommandPath()))
	}
	if !cmd.HasParent() {
		return hintVerbs(cmd, args, Usage("unknown command %q", args[0]))
	}
	return hintVerbs(cmd, args, Usage("%s has no command %q", cmd.CommandPath(), args[0]))
}

// ArgumentsThenCommand is Arguments for a verb that takes a program's command line after "--".
// The arguments of that program may be empty.
func ArgumentsThenCommand(minArgs, maxArgs int, names string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if dash := cmd.ArgsLenAtDash(); dash >= 0 && len(args) <= maxArgs {
			checked := max(dash+1, minArgs) // up to and including the program's name
			args = args[:min(checked, len(args))]
		}
		return Arguments(minArgs, maxArgs, names)(cmd, args)
	}
}

// Arguments returns a check that a command has between minArgs and maxArgs arguments, and that none is empty.
// names describes the expected arguments in error messages.
func Arguments(minArgs, maxArgs int, names string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if minArgs <= len(args) && len(args) <= maxArgs {
			return refuseEmptyArgument(cmd, args, names)
		}
		err := Usage("%s expects %s, but got %s", cmd.CommandPath(), names, Count(len(args), "argument"))
		if cmd.HasSubCommands() && len(args) > 0 && !strings.Contains(args[0], "/") {
			return hintVerbs(cmd, args, err)
		}
		return HintHelp(cmd, err)
	}
}
