package cli

import (
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
)

// A nameKind describes the kind of node that an argument or flag names, and how to resolve its short names. The
// zero value is for values that are not names.
type nameKind struct {
	// directory holds the nodes of this kind.
	directory string
	lookup    lookup
	syntax    nameSyntax
	// mayBeLocal is set where users may type a local file's path by mistake.
	mayBeLocal bool
}

// A lookup is a strategy for resolving a short name to a path. Only reads search the cluster for a path; writes
// use a search just for hints.
type lookup int

const (
	// byDirectory puts the directory before the name, without asking the cluster.
	byDirectory lookup = iota
	// bySuffix finds the one visible path that ends with the name.
	bySuffix
	// byDrive is like bySuffix, for a drive's name that may be followed by a file's path.
	byDrive
	// byLevels finds a project, or else another node that can have security levels.
	byLevels
	// byAudience finds a role or a project.
	byAudience
	// byPerson finds a user by login, e-mail address or full name.
	byPerson
	// byCommand leaves the name to a command that has a rule of its own, such as preferring pools.
	byCommand
)

// A nameSyntax says where the names are in a value.
type nameSyntax int

const (
	wholeValue   nameSyntax = iota
	commaList               // NAME,NAME
	afterKey                // KEY=NAME,NAME
	beforeAmount            // NAME=AMOUNT or NAME:WEIGHT
)

var (
	projectName = nameKind{directory: "/project"}
	roleName    = nameKind{directory: "/role"}
	accountName = nameKind{directory: "/account", lookup: bySuffix}
	driveName   = nameKind{directory: "/drive", lookup: byDrive}
	personName  = nameKind{directory: "/user", lookup: byPerson}
	anyName     = nameKind{directory: "/", lookup: bySuffix}
)

// exact returns the kind for a node that cannot be looked up: it is new, or in another cluster.
func (k nameKind) exact() nameKind {
	k.lookup = byDirectory
	return k
}

// withSyntax returns the kind with a different syntax.
func (k nameKind) withSyntax(syntax nameSyntax) nameKind {
	k.syntax = syntax
	return k
}

// nameKinds has the types that accept short names. Any other type has the zero kind.
var nameKinds = map[argtype.Type]nameKind{
	argtype.Project:         projectName,
	argtype.Resource:        {directory: "/resource"},
	argtype.Queue:           {directory: "/queue"},
	argtype.Role:            roleName,
	argtype.Dataset:         {directory: "/data"},
	argtype.ExactAccount:    accountName.exact(),
	argtype.ExactDrive:      driveName.exact(),
	argtype.ExactUser:       personName.exact(),
	argtype.Node:            anyName,
	argtype.Account:         accountName,
	argtype.AccountOrAmount: accountName,
	argtype.DrivePath:       driveName,
	argtype.CopiedPath:      {directory: "/drive", lookup: byDrive, mayBeLocal: true},
	argtype.NodeWithLevels:  {directory: "/", lookup: byLevels},
	argtype.RoleOrProject:   {directory: "/", lookup: byAudience},
	argtype.Person:          personName,
	argtype.UnresolvedNode:  {directory: "/", lookup: byCommand},
	argtype.Pool:            {directory: "/account", lookup: byCommand},
	argtype.RoleList:        roleName.withSyntax(commaList),
	argtype.KeyedRoles:      roleName.withSyntax(afterKey),
	argtype.KeyedProjects:   projectName.withSyntax(afterKey),
	argtype.AccountShare:    accountName.withSyntax(beforeAmount),
}

// argumentType returns the type of args[i].
func argumentType(cmd *cobra.Command, args []string, i int) argtype.Type {
	types := argtype.OfArgs(cmd)
	if at := slices.Index(types, argtype.CommandLine); at >= 0 {
		if dash := cmd.ArgsLenAtDash(); dash >= 0 && i >= dash {
			return argtype.CommandLine
		}
		types = types[:at]
	}
	if omitsQueue(cmd) {
		return argtype.Text
	}
	isLast := i > 0 && i == len(args)-1
	if isLast && argtype.MayEndInAmount(cmd) && !strings.ContainsFunc(args[i], unicode.IsLetter) {
		return argtype.Amount // the account before it may be left out
	}
	// A repeated type absorbs the extra arguments, and the types after it apply to the last ones.
	repeated := slices.IndexFunc(types, argtype.Type.IsRepeated)
	if repeated >= 0 && i > repeated {
		extra := max(0, len(args)-len(types))
		i = max(repeated, i-extra)
	}
	return types.At(i)
}

// omitsQueue reports whether a job goes to the cheapest queue, so that its first argument is the script or the command.
func omitsQueue(cmd *cobra.Command) bool { return cmd.Flags().Changed("max-cost") }

// ArgumentDirectory returns the directory that a short name in args[i] is relative to, or "" if it takes none.
func ArgumentDirectory(cmd *cobra.Command, args []string, i int) string {
	return nameKinds[argumentType(cmd, args, i)].directory
}

// FlagDirectory is ArgumentDirectory for a flag.
func FlagDirectory(flag *pflag.Flag) string {
	return nameKinds[argtype.OfFlag(flag)].directory
}
