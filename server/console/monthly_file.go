package console

import (
	"context"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
)

// downloadMonthlyFile sends the file for the finance office. An empty project means all. The file's name
// says whether it can still change, and whether it lacks projects that the visitor may not Read.
func downloadMonthlyFile(v *visit, project string) error {
	month, err := monthIn(v.URL.Query(), "month")
	if err != nil {
		return err
	}
	req := &pb.RechargesRequest{Project: project, Final: true}
	if !month.IsZero() {
		req.MonthUnixNanos = month.UnixNano()
	}
	return downloadRows(v, func(ctx context.Context) (string, [][]string, error) {
		file, err := statement.FetchRechargesFor(ctx, v.usage, req, true)
		if err != nil {
			return "", nil, err
		}
		suffix, err := rechargesSuffix(ctx, v, project, file)
		return downloadName("recharges", project) + "-" + file.Month + suffix, statement.FileRows(file), err
	})
}

// rechargesSuffix returns the suffix of a download's file name: "-provisional" if the month can still change, and
// "-incomplete" if the file lacks projects that the user may not Read.
func rechargesSuffix(ctx context.Context, v *visit, project string, res *pb.RechargesResponse) (suffix string, _ error) {
	if res.Provisional {
		suffix = "-provisional"
	}
	if res.ReadsAll {
		return suffix, nil
	}
	fetched, _ := time.Parse(monthLayout, res.Month)
	for page, err := range statement.Pages(ctx, v.usage, project, fetched, false) {
		if err != nil {
			return "", err
		}
		if page.Incomplete {
			return suffix + "-incomplete", nil
		}
	}
	return suffix, nil
}
