package statement

import (
	"context"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

const (
	// byPerson is a grouping that nodes do not know. It is added up here, from their rows by job.
	byPerson = "person"
	// noPersonNote explains the row of the jobs and records without a consumer.
	noPersonNote = "the records name no person"
)

// fetchByPerson returns a month's recharges (the amounts that accounts paid for usage), added up by person. It keeps
// only the sums in memory, because a month can have many jobs.
func fetchByPerson(ctx context.Context, usage pb.UsageClient, req *pb.RechargesRequest, byProject bool) (*pb.RechargesResponse, error) {
	req = proto.CloneOf(req)
	req.By = "job"
	sums := make(rechargeSums)
	whole, err := readRecharges(ctx, usage, req, func(rows []*pb.Recharge) {
		for _, row := range rows {
			switch {
			case row.Person != "":
				row.Reason = "" // so that a person's claims, refunds and jobs add up in one row
			case row.Reason == "":
				row.Reason = noPersonNote
			}
			sums.add(row, byProject)
		}
	})
	if err != nil {
		return nil, err
	}
	whole.Rows = withoutZeros(sums.rows())
	return whole, nil
}

// PersonRows returns recharges by person as rows of CSV, with a header.
func PersonRows(res *pb.RechargesResponse) [][]string {
	rows := [][]string{{"month", "person", "project", "resource", "status", "account", "cost_code", "allocation", "amount", "asset", "note"}}
	for _, r := range res.Rows {
		rows = append(rows, []string{res.Month, r.Person, r.Project, r.Resource, statusOf(r), r.Account, r.CostCode, r.Allocation, r.Amount, r.Asset, r.Reason})
	}
	return rows
}
