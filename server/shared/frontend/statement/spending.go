package statement

import (
	"cmp"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// SpendingRows returns recharges by day or by job as rows of CSV, with a header.
func SpendingRows(res *pb.RechargesResponse) [][]string {
	rows := [][]string{{
		"month", "first_day", "last_day", "job", "person", "project", "resource", "status", "account", "cost_code", "allocation", "amount", "asset", "note",
	}}
	for _, r := range res.Rows {
		rows = append(rows, []string{
			cmp.Or(r.UsageMonth, res.Month), r.FirstDay, r.LastDay, strings.Join(r.Jobs, " "), r.Person, r.Project, r.Resource,
			statusOf(r), r.Account, r.CostCode, r.Allocation, r.Amount, r.Asset, r.Reason,
		})
	}
	return rows
}

func statusOf(r *pb.Recharge) string {
	if r.Account == "" {
		return "due"
	}
	return "paid"
}
