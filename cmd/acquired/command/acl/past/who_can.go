package past

import (
	"context"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// WhoCan prints who could perform an operation in the past. most limits the number of rows, and 0 means no limit.
func (f *Flags) WhoCan(g *cli.Globals, req *pb.PastWhoCanRequest, most int) error {
	return f.Ask(g, func(ctx context.Context, c *client.Client, period *pb.HistoryPeriod) (cli.Shape, error) {
		all := new(pb.PastWhoCanResponse)
		count := func() int { return len(all.Principals) + len(all.Delegated) }
		err := f.gather(all, period, most, count, func(period *pb.HistoryPeriod, cursor string, limit uint32) (page, error) {
			req.Period, req.Cursor, req.Limit = period, cursor, limit
			return c.History.WhoCan(ctx, req)
		})
		if err != nil {
			return nil, err
		}
		slices.Sort(all.OtherPaths) // each page has them
		all.OtherPaths = slices.Compact(all.OtherPaths)
		f.WarnOfOtherPaths(req.Path, all.OtherPaths)

		rows := [][]string{{"who", "from", "until", "note"}}
		for _, a := range all.Principals {
			from, until := spanCells(a.Span)
			rows = append(rows, []string{a.Principal, from, until, statusOf(a)})
		}
		for _, d := range all.Delegated {
			from, until := spanCells(d.Span)
			who, note := describeDelegated(d)
			rows = append(rows, []string{who, from, until, note})
		}
		return newReport(all, rows), nil
	})
}

func describeDelegated(d *pb.DelegatedAccess) (who, note string) {
	by, file := strings.Join(d.By, " "), ""
	if d.File != "" {
		file = " of " + d.File
	}
	switch d.Kind {
	case "share":
		return strings.Join(d.With, " "), "share " + d.Id + file + " by " + by
	case "link":
		return "anyone with the link", "link " + d.Id + file + " by " + by
	case "urls":
		return "anyone with a presigned URL", "lent to " + by
	}
	return "anyone with the " + d.Kind, d.Kind + " " + d.Id + " lent to " + by
}
