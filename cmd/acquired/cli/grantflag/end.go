package grantflag

import (
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
)

const endHelp = argtype.LastDayHelp + ", such as 2027-12-31; or the instant of the end, such as 2027-12-31T12:00:00Z or +90d"

// AddEnd adds --end, which fills a field of the request. A date includes that day.
func AddEnd(cmd *cobra.Command, end *int64) *cobra.Command {
	cmd.Flags().String("end", "", endHelp)
	argtype.DeclareFlag(cmd.Flags(), "end", argtype.InclusiveEnd)
	cli.Check(cmd, func(*cobra.Command, []string) (err error) {
		*end, err = cli.ParseTimeFlag(cmd, "end", time.Now())
		return err
	})
	return cmd
}
