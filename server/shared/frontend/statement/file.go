package statement

import (
	"cmp"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

var statusOfKind = map[string]string{"payment": "paid", "refund": "refunded", "write-off": "written-off"}

// FileRows returns the monthly file for the finance office as CSV rows, with a header. The column amount holds only
// money that really moved. A debt that was written off goes in the column written_off, so that nobody books it.
func FileRows(file *pb.RechargesResponse) [][]string {
	rows := [][]string{{
		"month", "status", "account", "cost_code", "allocation", "project", "resource", "amount", "asset",
		"usage_month", "written_off", "in_place_of", "reason", "jobs",
	}}
	for _, p := range file.Rows {
		moved, writtenOff := p.Amount, ""
		if p.Account == "" {
			moved, writtenOff = "0", p.Amount
		}
		rows = append(rows, []string{
			cmp.Or(p.FileMonth, file.Month), cmp.Or(statusOfKind[p.Kind], p.Kind), p.Account, p.CostCode, p.Allocation, p.Project, p.Resource, moved, p.Asset,
			p.UsageMonth, writtenOff, p.InPlaceOf, p.Reason, strings.Join(p.Jobs, " "),
		})
	}
	return rows
}

func comparePostings(a, b *pb.Recharge) int {
	return cmp.Or(
		keyOfRecharge(a).compare(keyOfRecharge(b)),
		cmp.Compare(a.UsageMonth, b.UsageMonth), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Reason, b.Reason), slices.Compare(a.Jobs, b.Jobs),
	)
}
