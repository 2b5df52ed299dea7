package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli/help"
)

// A verbFamily is a set of interchangeable words for one task, such as "rm" and "delete".
type verbFamily struct {
	words []string
	// standIns are the verbs that do the task in a noun that has none of the words.
	standIns []string
	// related verbs do something similar. They are only suggested: put and set overwrite what create
	// would refuse, and list succeeds where show would report that nothing has the name.
	related []string
}

var verbFamilies = []verbFamily{
	{words: []string{"create", "add", "new"}, standIns: []string{"grant", "give", "make", "issue", "write", "place", "submit"}, related: []string{"put", "set"}},
	{words: []string{"list", "ls"}, standIns: []string{"status"}, related: []string{"show"}},
	{words: []string{"show", "get", "describe", "view", "info"}, standIns: []string{"status"}, related: []string{"list"}},
	{words: []string{"change", "update", "edit", "modify"}, standIns: []string{"set"}, related: []string{"put"}},
	{words: []string{"rm", "remove", "delete", "del"}, related: []string{"cancel", "withdraw", "void", "close", "revoke", "take", "end", "reset"}},
}

func familyOf(word string) (verbFamily, bool) {
	for _, family := range verbFamilies {
		if slices.Contains(family.words, word) {
			return family, true
		}
	}
	return verbFamily{}, false
}

// verbsIn returns the verbs that do the family's task in a noun.
func (f verbFamily) verbsIn(noun *cobra.Command) []*cobra.Command {
	if verbs := verbsNamed(noun, f.words); len(verbs) > 0 {
		return verbs
	}
	return verbsNamed(noun, f.standIns)
}

// addSynonyms adds aliases throughout a command tree. Each noun gets its plural. A verb gets the other words of
// its family, if it is the noun's only verb of that family.
func addSynonyms(noun *cobra.Command) {
	for _, family := range verbFamilies {
		verbs := family.verbsIn(noun)
		if len(verbs) != 1 {
			continue
		}
		for _, word := range family.words {
			addAlias(verbs[0], word)
		}
	}
	for _, child := range noun.Commands() {
		if child.HasSubCommands() {
			addSynonyms(child)
		}
		if help.IsNoun(child) {
			addAlias(child, plural(child.Name()))
		}
	}
}

// addAlias gives a command another name, unless that word already has a meaning in its noun.
func addAlias(cmd *cobra.Command, word string) {
	if childNamed(cmd.Parent(), word) == nil && guessedCommands(cmd.Parent(), word) == "" {
		cmd.Aliases = append(cmd.Aliases, word)
	}
}

func plural(noun string) string {
	switch {
	case strings.HasSuffix(noun, "ss"):
		return noun + "es"
	case strings.HasSuffix(noun, "s"):
		return noun
	case strings.HasSuffix(noun, "y") && !strings.HasSuffix(noun, "ey"):
		return strings.TrimSuffix(noun, "y") + "ies"
	}
	return noun + "s"
}

// childNamed returns the command of a noun that has a name or alias, or nil.
func childNamed(noun *cobra.Command, word string) *cobra.Command {
	for _, cmd := range noun.Commands() {
		if cmd.Name() == word || cmd.HasAlias(word) {
			return cmd
		}
	}
	return nil
}

func verbsNamed(noun *cobra.Command, names []string) (verbs []*cobra.Command) {
	for _, verb := range noun.Commands() {
		if slices.Contains(names, verb.Name()) || slices.ContainsFunc(names, verb.HasAlias) {
			verbs = append(verbs, verb)
		}
	}
	return verbs
}
