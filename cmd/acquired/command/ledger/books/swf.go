package books

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/swfimport"
)

// ImportLogCommand returns the command "ledger import-swf".
func ImportLogCommand(g *cli.Globals) *cobra.Command { return swfimport.Command(g) }
