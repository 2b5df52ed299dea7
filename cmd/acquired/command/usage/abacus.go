package usage

import (
	"context"
	"io"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/server/api/abacus"
)

type abacusReport abacus.Report

// Table prints JSON even in table mode, because an Abacus report is meant for programs.
func (a *abacusReport) Table(w io.Writer) {
	_ = cli.WriteJSON(w, a) // as for other tables, the flush reports a write error
}

func reportAbacus(ctx context.Context, c *client.Client, project string, at time.Time) (cli.Shape, error) {
	report, err := abacus.FetchReport(ctx, c.Usage, project, "", at)
	if err != nil {
		return nil, cli.HintVisible(err)
	}
	return (*abacusReport)(report), nil
}
