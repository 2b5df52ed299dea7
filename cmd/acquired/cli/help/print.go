package help

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// printOverview prints the top level's short help, which fits one screen.
func printOverview(root *cobra.Command) {
	w := root.OutOrStdout()
	fmt.Fprintf(w, "%s.\nTo try a sample centre, run: acquired agent --dev --sample\n", root.Short)
	fmt.Fprint(w, "Usage: acquired [command]\n")
	for _, group := range root.Groups() {
		fmt.Fprintf(w, "%s\n", group.Title)
		for _, cmd := range root.Commands() {
			if cmd.GroupID == group.ID && IsEveryday(cmd) {
				fmt.Fprintf(w, "  %-*s %s\n", cmd.NamePadding(), cmd.Name(), cmd.Short)
			}
		}
	}
	fmt.Fprint(w, `
Use "acquired [command] --help" for more information about a command.
Use "acquired --help --all" for more commands, global flags and exit statuses.
`)
}

// omitted is what a page of help leaves out without --all.
type omitted struct {
	commands    int
	globalFlags []string
}

func printFooter(cmd *cobra.Command, left omitted) {
	w := cmd.OutOrStdout()
	if left.commands > 0 {
		fmt.Fprintf(w, "Use \"%s --help --all\" to list all commands (%d more).\n", cmd.CommandPath(), left.commands)
	}
	if len(left.globalFlags) > 0 && !cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "\nGlobal flags: %s. --help --all explains them.\n", strings.Join(left.globalFlags, ", "))
	}
	if preferred := PreferredName(cmd); preferred != "" {
		fmt.Fprintf(w, "\nThis command is a synonym of \"acquired %s\".\n", preferred)
	}
}
