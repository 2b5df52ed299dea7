package help

import (
	"fmt"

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

func printFooter(cmd *cobra.Command, omitted int) {
	w := cmd.OutOrStdout()
	if omitted > 0 {
		fmt.Fprintf(w, "Use \"%s --help --all\" to list all commands (%d more).\n", cmd.CommandPath(), omitted)
	}
	if preferred := PreferredName(cmd); preferred != "" {
		fmt.Fprintf(w, "\nThis command is a synonym of \"acquired %s\".\n", preferred)
	}
}
