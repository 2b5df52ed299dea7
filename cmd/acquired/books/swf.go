package books

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/swfimport"
)

// ImportLogCommand is "ledger import-swf".
func ImportLogCommand(g *cli.Globals) *cobra.Command { return swfimport.Command(g) }
