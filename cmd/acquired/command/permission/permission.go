// Package permission has the verbs of acquired permission, which manage grants and denials.
package permission

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
)

// Command is the noun "permission".
func Command(g *cli.Globals) *cobra.Command {
	noun := cli.Noun("permission", "Grant, revoke and deny access to a path",
		grantCommand(g), revokeCommand(g), denyCommand(g), listCommand(g))
	noun.Long = `A grant gives an operation on a path, and on everything below it. A denial refuses it to one user or
workload. Access rules (see "acquired acl clause") are the limits: a grant passes those that are
marked as defaults, and no others. To see why somebody has access, use "acquired acl explain".`
	return noun
}
