package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/internal/script"
)

// AskFirst makes a command that cannot be undone ask for confirmation when it is typed at a terminal, and adds
// --yes. applies reports whether this use of the command is irreversible; nil means that every use is.
func AskFirst(cmd *cobra.Command, applies func(args []string) bool) *cobra.Command {
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *yes || !isAttended(cmd) || applies != nil && !applies(args) {
			return run(cmd, args)
		}
		notes := cmd.ErrOrStderr()
		fmt.Fprintf(notes, "%s:\n  %s\n", cmd.Short, commandLine(cmd, args))
		noteDates(cmd)
		fmt.Fprintln(notes, "This cannot be undone.")
		if err := Confirm(cmd.Context(), cmd.InOrStdin(), notes, "nothing was changed"); err != nil {
			return err
		}
		return run(cmd, args)
	}
	return cmd
}

// isAttended reports whether a person typed the command and would see a question. In doubt it is false,
// because a question would make a script hang.
func isAttended(cmd *cobra.Command) bool {
	return mayAsk(cmd) && IsTerminal(cmd.ErrOrStderr()) && script.IsTyped()
}

// IsInteractive reports whether a command was started at a terminal, and not by a script file. It is the
// released rule of "project rm", which also asks within sh -c. Other commands use AskFirst.
func IsInteractive(cmd *cobra.Command) bool {
	return mayAsk(cmd) && !script.Runs(cmd.Parent().Name()+" "+cmd.CalledAs())
}

// mayAsk reports whether a command reads from a terminal, prints for people and takes effect now.
func mayAsk(cmd *cobra.Command) bool {
	isTable := cmd.Flag("output").Value.String() == string(FormatTable)
	isDryRun := firstFlagValue(cmd, "dry-run") == "true"
	return IsTerminal(cmd.InOrStdin()) && isTable && !isDryRun && !IsAsking(cmd.Context())
}

// commandLine returns the command as it was understood, with short names expanded.
func commandLine(cmd *cobra.Command, args []string) string {
	words := append([]string{cmd.CommandPath()}, args...)
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		words = append(words, strings.TrimSuffix("--"+flag.Name+"="+flag.Value.String(), "=true"))
	})
	return Printable(strings.Join(words, " "))
}
