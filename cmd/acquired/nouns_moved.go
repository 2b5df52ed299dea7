package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/help"
	"acquired/cmd/acquired/job"
)

// Some subcommands (verbs) are available under two top-level commands (nouns): "ledger open-account" is also "account
// create". A cobra command can have only one parent, so the preferred noun builds a spare copy of the original noun
// and takes the verb from that copy.

// A move gives a command its preferred name under another noun. The earlier name stays as a synonym.
type move struct{ from, to string }

var (
	queueMoves = []move{
		{"job create-queue", "queue create"},
		{"job queues", "queue list"},
		{"job change-queue", "queue change"},
		{"job remove-queue", "queue rm"},
	}
)

// find returns the command that m.from names. noun must be the top-level command that contains it.
func (m move) find(noun *cobra.Command) *cobra.Command {
	cmd, rest, err := noun.Find(strings.Fields(m.from)[1:])
	if err != nil || len(rest) > 0 {
		panic("there is no command " + m.from)
	}
	return cmd
}

// take removes the command from a spare copy of its noun, and returns it under its new name.
func (m move) take(spare *cobra.Command) *cobra.Command {
	cmd := m.find(spare)
	cmd.Parent().RemoveCommand(cmd)
	help.NoteAlias(cmd, m.from)
	return cli.Rename(cmd, m.from, m.to)
}

func takeAll(spare *cobra.Command, moves []move) []*cobra.Command {
	return cli.Described(moves, func(m move) *cobra.Command { return m.take(spare) })
}

// withSynonyms wraps the builder of a noun. The result marks each moved verb as a synonym of its preferred name, and
// does the same for an intermediate command such as "ledger invoice".
func withSynonyms(build func(*cli.Globals) *cobra.Command, moves ...[]move) func(*cli.Globals) *cobra.Command {
	return func(g *cli.Globals) *cobra.Command {
		noun := build(g)
		for _, m := range slices.Concat(moves...) {
			verb := help.Synonym(m.find(noun), m.to)
			if verb.Parent() != noun {
				help.Synonym(verb.Parent(), strings.Fields(m.to)[0])
			}
		}
		return noun
	}
}

func queueNoun(g *cli.Globals) *cobra.Command {
	verbs := append(takeAll(job.Command(g), queueMoves), job.ShowQueueCommand(g))
	return cli.Noun("queue", "Manage the queues that jobs are submitted to", verbs...)
}
