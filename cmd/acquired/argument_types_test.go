package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
)

// listTypes returns a line for each command that takes more than text.
func listTypes(root *cobra.Command) string {
	var b strings.Builder
	for _, cmd := range commandsFrom(root) {
		var words []string
		for _, t := range argtype.OfArgs(cmd) {
			words = append(words, string(t))
		}
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			if t := argtype.OfFlag(flag); t != argtype.Text {
				words = append(words, fmt.Sprintf("--%s=%s", flag.Name, t))
			}
		})
		if len(words) > 0 {
			fmt.Fprintf(&b, "%s: %s\n", cmd.CommandPath(), strings.Join(words, " "))
		}
	}
	return b.String()
}

// Scripts rely on these types, so a change to a recorded one needs a reason.
func TestTypesAreAsRecorded(t *testing.T) {
	wantGolden(t, "testdata/argument-types.golden", listTypes(commandTree()))
}

func TestTypesDoNotDependOnHelp(t *testing.T) {
	root := cli.Noun("acquired", "", nouns(cli.DefaultGlobals())...)
	want := listTypes(root)
	for _, cmd := range commandsFrom(root)[1:] {
		cmd.Use = cmd.Name() + " PROJECT AMOUNT"
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) { flag.Usage = "the last month" })
	}
	if diff := cmp.Diff(want, listTypes(root)); diff != "" {
		t.Errorf("rewording the help changed these types:\n%s", diff)
	}
}
