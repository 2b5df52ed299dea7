package access

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/acl"
)

// ACLCommand is the noun "acl".
func ACLCommand(g *cli.Globals) *cobra.Command { return acl.Command(g) }
