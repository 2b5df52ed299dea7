package help

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Install sets up the help of a command tree for one command line.
func Install(root *cobra.Command, args []string) {
	root.InitDefaultHelpFlag() // otherwise cobra reads the noun in "--help ledger" as the flag's value
	all := asksForAll(args)
	if all {
		// A command's own --all takes precedence over this one.
		root.PersistentFlags().Bool("all", false, "")
		root.PersistentFlags().Lookup("all").Hidden = true
	}
	if completesEmptyWord(args) {
		hideSynonyms(root)
	}
	standard := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		hideSynonyms(cmd)
		cmd.Aliases = nil // cobra would list them, and the help shows one name
		if cmd == root && !all {
			printOverview(root)
			return
		}
		var left omitted
		if !all {
			left = omitted{commands: hideUncommon(cmd), globalFlags: hideInheritedFlags(cmd)}
		}
		standard(cmd, args)
		printFooter(cmd, left)
	})
}

// RefuseAll returns an error if a command is about to run with the --all that Install added. That
// happens when "help" or "--help" turns out to be an argument, or the value of another flag.
func RefuseAll(cmd *cobra.Command) error {
	if cmd.Name() != "help" && cmd.Root().PersistentFlags().Changed("all") {
		return errors.New("unknown flag: --all")
	}
	return nil
}

func asksForAll(args []string) bool {
	if dash := slices.Index(args, "--"); dash >= 0 {
		args = args[:dash]
	}
	isHelp := func(arg string) bool { return arg == "--help" || arg == "-h" || arg == "help" }
	return slices.Contains(args, "--all") && slices.ContainsFunc(args, isHelp)
}

// completesEmptyWord reports whether a shell asks to complete an empty word. Synonyms are hidden in that case, and
// offered only once the user has typed a part of the name.
func completesEmptyWord(args []string) bool {
	if len(args) < 2 || args[len(args)-1] != "" {
		return false
	}
	return args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd
}

func hideSynonyms(parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		if PreferredName(cmd) != "" {
			cmd.Hidden = true
			continue // the help of such a noun still lists its verbs
		}
		hideSynonyms(cmd)
	}
}

// hideUncommon leaves only a noun's everyday commands, and returns how many it hid. A noun without
// everyday commands keeps them all, because an empty list would help nobody.
func hideUncommon(noun *cobra.Command) (hidden int) {
	if !slices.ContainsFunc(noun.Commands(), IsEveryday) {
		return 0
	}
	for _, cmd := range noun.Commands() {
		if !cmd.Hidden && !IsEveryday(cmd) {
			cmd.Hidden = true
			hidden++
		}
	}
	return hidden
}

// hideInheritedFlags hides the flags that all commands have, and returns their names.
func hideInheritedFlags(cmd *cobra.Command) (names []string) {
	global := cmd.Root().PersistentFlags()
	cmd.InheritedFlags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden && global.Lookup(flag.Name) == flag {
			flag.Hidden = true
			names = append(names, "--"+flag.Name)
		}
	})
	return names
}
