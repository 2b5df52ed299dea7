package report

import (
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// maxProjectMonths is how many pairs of a project and a month usedByMonth reads for one allocation.
const maxProjectMonths = 5000

// usedByMonth returns how much an allocation has paid for each month's usage, regardless of when it paid. It returns
// nil if the project was removed, or if the answer would exceed maxProjectMonths.
func usedByMonth(v *command.ReadView, a *funds.Allocation) (months []*pb.UsageSubtotal) {
	if a.Project.Find(v) == nil {
		return nil
	}
	var used schema.Tally[int64]
	examined := 0
	for n := range tree.Subtree(v, a.Project.Path, "") {
		for month, _ := calendar.Month(a.Start); month <= v.Time; _, month = calendar.Month(month) {
			examined++
			if examined > maxProjectMonths {
				return nil
			}
			paid := rechargesOf(v, tree.Ref{Path: n.Path, NodeID: n.NodeID}, month)
			for _, key := range paid.Keys {
				if key.account == a.Account {
					used.Add(month, paid.Sums[key])
				}
			}
		}
	}
	for month, _ := calendar.Month(a.Start); month <= v.Time; _, month = calendar.Month(month) {
		amount := schema.FormatSigned(used.Total(month), a.Scale)
		months = append(months, &pb.UsageSubtotal{Name: schema.MonthName(month), Amount: amount})
	}
	return months
}
