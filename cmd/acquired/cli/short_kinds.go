package cli

import (
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A nameKind says what an argument or a flag names. The zero value is any other text.
type nameKind struct {
	// directory holds the nodes of this kind.
	directory string
	lookup    lookup
	syntax    nameSyntax
	// mayBeLocal marks a place where people also type local paths by mistake.
	mayBeLocal bool
}

// A lookup is a way to get from a short name to a path. Writes use a search for paths only in hints.
type lookup int

const (
	// byDirectory puts the directory before the name, without asking the cluster.
	byDirectory lookup = iota
	// bySuffix finds the one visible path that ends with the name.
	bySuffix
	// byDrive is bySuffix for a drive, whose name a file's path may follow.
	byDrive
	// byLevels finds a project, or else another node that can have security levels.
	byLevels
	// byAudience finds a role or a project.
	byAudience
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
	projectName  = nameKind{directory: "/project"}
	resourceName = nameKind{directory: "/resource"}
	queueName    = nameKind{directory: "/queue"}
	roleName     = nameKind{directory: "/role"}
	datasetName  = nameKind{directory: "/data"}
	accountName  = nameKind{directory: "/account", lookup: bySuffix}
	poolName     = nameKind{directory: "/account", lookup: byCommand}
	driveName    = nameKind{directory: "/drive", lookup: byDrive}
	copiedName   = nameKind{directory: "/drive", lookup: byDrive, mayBeLocal: true}
	personName   = nameKind{directory: "/user", lookup: byPerson}
	anyName      = nameKind{directory: "/", lookup: bySuffix}
)

// exact returns the kind for a node that cannot be looked up: it is new, or in another cluster.
func (k nameKind) exact() nameKind {
	k.lookup = byDirectory
	return k
}

func (k nameKind) in(syntax nameSyntax) nameKind {
	k.syntax = syntax
	return k
}

// A nameRule gives a kind to some words of usage lines, and to flags. Its lists are separated by spaces,
// and an empty one matches everything.
type nameRule struct {
	nouns, verbs, words string
	kind                nameKind
}

const ledgerNouns = "ledger account invoice"

// nameRules is searched from the top, so the general rules come last.
var nameRules = []nameRule{
	{ledgerNouns, "open-account create import-swf", "PATH --from --to", accountName.exact()},
	{ledgerNouns, "", "PATH ACCOUNT FROM TO RECEIVABLE REVENUE --then --under --broker-takes --broker-gives", accountName},
	{ledgerNouns, "transfer refund", "--from --to", accountName},
	{ledgerNouns, "", "--share", accountName.in(beforeAmount)},
	{ledgerNouns, "", "--resource --payer", nameKind{}}, // a cheque's purpose, and an invoice's addressee
	{"allocation project", "grant create import", "--from", poolName},
	{"slurm", "import", "--from", accountName},
	{"slurm", "", "--to --into", projectName},
	{"slurm identity", "", "ACCOUNT --account", nameKind{}}, // of Slurm, or of an identity source
	{"slurm", "", "--allocations", resourceName},
	{"usage", "", "--category", resourceName},
	{"usage", "import", "--account", projectName},
	{"worker", "", "--payer", accountName.exact()},
	{"worker", "", "--to", queueName},

	{"drive", "lend lent objects place unplace sign", "PATH", datasetName},
	{"drive", "create", "PATH", driveName.exact()},
	{"drive", "put cp mv", "PATH FROM TO", copiedName},
	{"drive", "", "PATH", driveName},
	{"drive", "restore salvage", "--to", copiedName},
	{"job", "", "--in --out", copiedName},
	{"job", "", "--uses", datasetName},
	{"job queue", "", "PATH", queueName},
	{"claim resource", "", "PATH --part --under", resourceName},
	{"project", "levels set-levels", "PATH", nameKind{directory: "/", lookup: byLevels}},
	{"project", "", "PATH", projectName},
	{"project", "", "ROLE --role", nameKind{}}, // a project's role is a name, not a path
	{"project", "", "--claim", resourceName},

	{"acl", "review", "PATH", projectName},
	{"acl", "create mkdir", "PATH", nameKind{directory: "/", lookup: byCommand}},
	{"acl", "", "--to", roleName.in(commaList)},
	{"permission", "", "--to", nameKind{directory: "/", lookup: byCommand}},
	{"acl audit permission", "", "PATH --path --under --paths-under --principals-under", anyName},
	{"identity", "delegate", "PATH", datasetName},
	{"identity user", "create list", "PATH DIRECTORY --in", personName.exact()},
	{"issuer", "", "--scope", roleName.in(afterKey)},
	{"source", "", "--role", roleName.in(afterKey)},
	{"source", "", "--member", projectName.in(afterKey)},
	{"identity", "", "--require-role", nameKind{directory: "/", lookup: byAudience}},
	{"client", "", "--groups", roleName},
	{"identity", "", "--adopt --under", anyName},
	{"identity", "", "--for", resourceName},
	{"claim quota", "", "--for", personName},

	{"", "", "PROJECT --project", projectName},
	{"", "", "RESOURCE --resource --count-cores --count-memory --count-gpus --count-jobs", resourceName},
	{"", "", "QUEUE --queue", queueName},
	{"", "", "ROLE --role", roleName},
	{"", "", "ACCOUNT --account --payer --revenue --refund-to --pools", accountName},
	{"", "", "--delegate", personName},
}

// kindOf returns what a word of a command's usage line, or one of its flags, names.
func kindOf(cmd *cobra.Command, word string) nameKind {
	names := strings.Fields(cmd.CommandPath())
	matches := func(list, word string) bool { return list == "" || slices.Contains(strings.Fields(list), word) }
	for _, rule := range nameRules {
		hasNoun := matches(rule.nouns, Optional(names, 1)) || len(names) > 3 && matches(rule.nouns, names[2])
		if hasNoun && matches(rule.verbs, cmd.Name()) && matches(rule.words, word) {
			return rule.kind
		}
	}
	return nameKind{}
}

// argumentWord returns the word of the usage line that args[i] stands for, or "".
func argumentWord(cmd *cobra.Command, args []string, i int) string {
	usage, words := strings.Fields(cmd.Use)[1:], arguments(cmd.Use)
	if at := slices.Index(usage, "[--"); at >= 0 && at < len(words) {
		words = words[:at]
	}
	if dash := cmd.ArgsLenAtDash(); dash >= 0 && i >= dash && strings.Contains(cmd.Use, "-- ") {
		return "" // part of another command
	}
	if cmd.Flags().Changed("max-cost") {
		return "" // the job has no queue, and its first argument is the script or the command
	}
	if i > 0 && i == len(args)-1 && slices.Contains(words, "AMOUNT") && !strings.ContainsFunc(args[i], unicode.IsLetter) {
		return "AMOUNT" // the account before it may be left out
	}
	repeated := slices.IndexFunc(usage[:len(words)], func(word string) bool { return strings.Contains(word, "...") })
	if repeated >= 0 && i > repeated {
		extra := max(0, len(args)-len(words))
		i = max(repeated, i-extra)
	}
	return Optional(words, i)
}

// ArgumentDirectory returns the directory that a short name in args[i] is relative to, or "" if it takes none.
func ArgumentDirectory(cmd *cobra.Command, args []string, i int) string {
	return kindOf(cmd, argumentWord(cmd, args, i)).directory
}

// FlagDirectory is ArgumentDirectory for a flag.
func FlagDirectory(cmd *cobra.Command, flag *pflag.Flag) string {
	return kindOf(cmd, "--"+flag.Name).directory
}
