package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
)

// flagGuesses has advice for flags that users try but that the command does not have. The first matching row
// applies, and a row's command matches as a prefix.
var flagGuesses = []struct{ command, flags, advice string }{
	{"", "format json yaml csv", "for another format, use -o json, -o yaml or -o csv"},
	{"project member", "role manager admin owner deputy", "for a second manager: acquired project deputy add PROJECT PERSON; for other roles: acquired project role give"},
	{"invoice", "project month", "projects are billed automatically: acquired usage bills PROJECT, or acquired usage statement PROJECT --month MONTH"},
	{"allocation", "user member", "to limit one member: acquired project cap set PROJECT AMOUNT --member PERSON"},
	{"usage", "mine me user member person", "for each person's usage: acquired usage report --by person"},
	{"job list", "user all mine running pending failed account partition", slurmJobsAdvice},
	{"drive share", "read read-only readonly", "a share is read-only unless you add --write or --drop"},
}

// clauseEnd matches the end of the first clause of a flag's help, which says what the flag is for.
var clauseEnd = argtype.LazyRegexp(`; |\. |: \d| \(default|\n`)

// maxSynopses is the most suggestions whose usage is printed.
const maxSynopses = 2

// printAdvice prints further hints and usage after a command's error, to help the user try again.
func printAdvice(w io.Writer, cmd *cobra.Command, line []string, err error) {
	wrongVerb, ok := errors.AsType[*verbError](err)
	if !ok {
		hintElsewhere(w, cmd, err)
		printUsage(w, cmd, err)
		return
	}
	for _, flag := range unknownFlags(cmd, line) {
		if advice := flagAdvice(cmd, flag); advice != "" {
			fmt.Fprintf(w, "hint: %s\n", advice)
			break
		}
	}
	if len(wrongVerb.suggested) > maxSynopses {
		return
	}
	for _, suggestion := range wrongVerb.suggested {
		if verb, _, _ := cmd.Root().Find(strings.Fields(suggestion)[1:]); !help.IsNoun(verb) {
			printSynopsis(w, verb)
		}
	}
}

// unknownFlags returns the names of the long flags in a command line that a command does not have.
func unknownFlags(cmd *cobra.Command, line []string) (names []string) {
	for _, word := range line {
		if word == "--" {
			break
		}
		word, _, _ = strings.Cut(word, "=")
		if name, ok := strings.CutPrefix(word, "--"); ok && cmd.Flag(name) == nil {
			names = append(names, name)
		}
	}
	return names
}

func printSynopsis(w io.Writer, cmd *cobra.Command) {
	fmt.Fprintf(w, "\n%s\nUsage:\n  %s\n", cmd.Short, cmd.UseLine())
	if cmd.HasExample() {
		fmt.Fprintf(w, "Examples:\n%s\n", cmd.Example)
	}
}

// printUsage prints the relevant parts of a command's help after an error whose only hint is --help.
func printUsage(w io.Writer, cmd *cobra.Command, err error) {
	if help.IsNoun(cmd) || HintOf(err) != cmd.CommandPath()+" --help" {
		return
	}
	unknown, isUnknownFlag := errors.AsType[*pflag.NotExistError](err)
	if isUnknownFlag {
		if advice := flagAdvice(cmd, unknown.GetSpecifiedName()); advice != "" {
			fmt.Fprintf(w, "hint: %s\n", advice)
		}
	}
	printSynopsis(w, cmd)
	if isUnknownFlag {
		printFlags(w, cmd)
	}
}

func flagAdvice(cmd *cobra.Command, flag string) string {
	for _, guess := range flagGuesses {
		if strings.HasPrefix(cmd.CommandPath(), "acquired "+guess.command) && slices.Contains(strings.Fields(guess.flags), flag) {
			return guess.advice
		}
	}
	return ""
}

func printFlags(w io.Writer, cmd *cobra.Command) {
	fmt.Fprintln(w, "Flags:")
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			_, usage := pflag.UnquoteUsage(flag)
			fmt.Fprintf(table, "  --%s\t%s\n", flag.Name, clauseEnd().Split(usage, 2)[0])
		}
	})
	_ = table.Flush()
}
