package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli/help"
)

// A verb gets --watch if its summary starts with "Show" or "List", or if it has one of these names.
var watchedVerbs = []string{"show", "report", "review", "why", "lookup", "rollup"}

// unwatchedCommands, and the verbs below them, have no --watch although they show or list.
var unwatchedCommands = []string{
	"acquired context",             // does not call the cluster
	"acquired version",             // does not call the cluster
	"acquired drive store garbage", // can delete files
	"acquired identity inspect",    // reads standard input
	"acquired identity issuer try", // reads standard input
	"acquired job quote",           // reads standard input
	"acquired slurm plan",          // runs Slurm's programs
}

// addWatchFlags adds --watch to the verbs of a command tree that show or list.
func addWatchFlags(cmd *cobra.Command) {
	if slices.Contains(unwatchedCommands, cmd.CommandPath()) {
		return
	}
	for _, child := range cmd.Commands() {
		addWatchFlags(child)
	}
	shows := strings.HasPrefix(cmd.Short, "Show ") || strings.HasPrefix(cmd.Short, "List ") || slices.Contains(watchedVerbs, cmd.Name())
	if shows && !help.IsNoun(cmd) && !IsAskable(cmd) && cmd.Flags().Lookup("follow") == nil {
		cmd.Flags().BoolP("watch", "w", false, "keep running, and print the output again whenever it changes")
	}
}

// wantsWatch reports whether the command line has --watch.
func wantsWatch(cmd *cobra.Command) bool {
	flag := cmd.Flags().Lookup("watch")
	return flag != nil && flag.Value.String() == "true"
}

// checkWatchFlags refuses the flags that make no sense in a command that is repeated.
func (g *Globals) checkWatchFlags(cmd *cobra.Command) error {
	if g.Output == FormatCSV {
		return WithHint(Usage("--watch cannot be combined with -o csv, which holds only one table"), "use -o json")
	}
	if cmd.Flags().Changed("save") {
		return Usage("--watch cannot be combined with --save")
	}
	return nil
}
