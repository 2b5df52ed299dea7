package main

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/command/account"
	"acquired/cmd/acquired/command/acl"
	"acquired/cmd/acquired/command/allocation"
	"acquired/cmd/acquired/command/audit"
	"acquired/cmd/acquired/command/bench"
	"acquired/cmd/acquired/command/budget"
	"acquired/cmd/acquired/command/changes"
	"acquired/cmd/acquired/command/claim"
	"acquired/cmd/acquired/command/cluster"
	"acquired/cmd/acquired/command/drive"
	"acquired/cmd/acquired/command/drive/store"
	"acquired/cmd/acquired/command/identity"
	"acquired/cmd/acquired/command/invoice"
	"acquired/cmd/acquired/command/job"
	"acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/ledger/books"
	"acquired/cmd/acquired/command/notify"
	"acquired/cmd/acquired/command/permission"
	"acquired/cmd/acquired/command/price"
	"acquired/cmd/acquired/command/project"
	"acquired/cmd/acquired/command/queue"
	"acquired/cmd/acquired/command/quota"
	"acquired/cmd/acquired/command/request"
	"acquired/cmd/acquired/command/resource"
	"acquired/cmd/acquired/command/role"
	"acquired/cmd/acquired/command/service"
	"acquired/cmd/acquired/command/settings"
	"acquired/cmd/acquired/command/slurm"
	"acquired/cmd/acquired/command/usage"
	"acquired/cmd/acquired/command/user"
	"acquired/cmd/acquired/command/userlimit"
	"acquired/cmd/acquired/command/worker"
)

// A command line has the form "acquired NOUN VERB". A noun is a top-level command, such as "job", and a verb is one
// of its subcommands, such as "submit". This file lists the nouns and builds them on demand.

// A builder returns a new command, with its subcommands.
type builder func(*cli.Globals) *cobra.Command

// nounBuilders returns the function that builds each noun, by the noun's name.
func nounBuilders() map[string]builder {
	return map[string]builder{
		"account":    account.Command,
		"acl":        acl.Command,
		"agent":      agentNoun,
		"allocation": allocation.Command,
		"apply":      settings.ApplyCommand,
		"audit":      audit.Command,
		"bench":      bench.Command,
		"budget":     budget.Command,
		"changes":    changes.Command,
		"claim":      claim.Command,
		"cluster":    cluster.Command,
		"context":    cli.ContextCommand,
		"drive":      driveNoun,
		"export":     settings.ExportCommand,
		"identity":   identity.IdentityCommand,
		"invoice":    invoice.Command,
		"job":        job.Command,
		"ledger":     ledgerNoun,
		"login":      identity.LoginCommand,
		"logout":     identity.LogoutCommand,
		"notify":     notify.Command,
		"permission": permission.Command,
		"price":      price.Command,
		"project":    project.Command,
		"queue":      queue.Command,
		"quota":      quota.Command,
		"request":    request.Command,
		"resource":   resource.Command,
		"role":       role.Command,
		"service":    service.Command,
		"slurm":      slurm.Command,
		"usage":      usage.Command,
		"user":       user.Command,
		"user-limit": userlimit.Command,
		"version":    cli.VersionCommand,
		"whoami":     identity.WhoamiCommand,
		"worker":     worker.Command,
	}
}

func agentNoun(*cli.Globals) *cobra.Command { return cluster.AgentCommand() }

func driveNoun(g *cli.Globals) *cobra.Command { return drive.Command(g, store.Commands(g)...) }

func ledgerNoun(g *cli.Globals) *cobra.Command {
	return ledger.Command(g, books.ExportCommand(g), books.ImportCommand(g), books.ImportLogCommand(g))
}

// buildNoun builds a top-level command, with the aliases below it.
func buildNoun(g *cli.Globals, build builder) *cobra.Command {
	noun := build(g)
	addAliases(g, noun)
	return noun
}

// nouns builds all top-level commands.
func nouns(g *cli.Globals) (all []*cobra.Command) {
	builders := nounBuilders()
	for _, name := range slices.Sorted(maps.Keys(builders)) {
		all = append(all, buildNoun(g, builders[name]))
	}
	return all
}

// nounsFor builds only the noun that a command line names, if a verb of that noun follows.
// Building all nouns would double the program's start. Help, completion and the suggestions
// for an unknown word need them all, and so does "request make", whose arguments are another command.
func nounsFor(g *cli.Globals, args []string) []*cobra.Command {
	builders := nounBuilders()
	words := cli.SkipGlobalFlags(args)
	if len(words) == 0 || words[0] == "request" || builders[words[0]] == nil {
		return nouns(g)
	}
	noun := buildNoun(g, builders[words[0]])
	if !namesVerb(noun, words[1:]) {
		return nouns(g)
	}
	return []*cobra.Command{noun}
}

// namesVerb reports whether the words after a command lead to one that has no subcommands, or to the arguments of
// a verb that also has subcommands, such as "ledger hold".
func namesVerb(cmd *cobra.Command, words []string) bool {
	if !cmd.HasSubCommands() {
		return true
	}
	words = cli.SkipGlobalFlags(words)
	if len(words) == 0 {
		return false
	}
	if !help.IsNoun(cmd) && strings.HasPrefix(words[0], "/") { // a path is no mistyped command
		return true
	}
	child := childNamed(cmd, words[0])
	return child != nil && namesVerb(child, words[1:])
}

// childNamed returns the subcommand with a name, or nil.
func childNamed(parent *cobra.Command, name string) *cobra.Command {
	for _, child := range parent.Commands() {
		if child.Name() == name {
			return child
		}
	}
	return nil
}
