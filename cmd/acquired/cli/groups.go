package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// groupByAudience groups the top-level commands in --help by the kind of user that needs them.
func groupByAudience(root *cobra.Command) {
	for _, group := range []struct{ title, nouns string }{
		{"For everyone:", "context login logout whoami"},
		{"For researchers and project managers:", "allocation drive job project request slurm usage"},
		{"For administrators of people and access:", "acl identity permission role user user-limit"},
		{"For administrators of resources and spending:", "apply budget export notify price queue quota resource"},
		{"For auditors and accountants:", "account audit invoice ledger"},
		{"For operators and service providers:", "agent bench changes claim cluster service worker"},
	} {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		nouns := strings.Fields(group.nouns)
		for _, noun := range root.Commands() {
			if slices.Contains(nouns, noun.Name()) {
				noun.GroupID = group.title
			}
		}
	}
}
