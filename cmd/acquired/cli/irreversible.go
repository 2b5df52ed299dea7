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
		if *yes || !IsInteractive(cmd) || applies != nil && !applies(args) {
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

// IsInteractive reports whether a person typed the command at a terminal, for it to take effect now.
func IsInteractive(cmd *cobra.Command) bool {
	if !IsTerminal(cmd.InOrStdin()) || IsAsking(cmd.Context()) {
		return false
	}
	isTable := cmd.Flag("output").Value.String() == string(FormatTable)
	return isTable && !script.Runs(cmd.Parent().Name()+" "+cmd.CalledAs())
}

// commandLine returns the command as it was understood, with short names expanded.
func commandLine(cmd *cobra.Command, args []string) string {
	words := append([]string{cmd.CommandPath()}, args...)
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		words = append(words, strings.TrimSuffix("--"+flag.Name+"="+flag.Value.String(), "=true"))
	})
	return Printable(strings.Join(words, " "))
}
