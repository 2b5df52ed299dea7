package usage

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// maxProjectMonths bounds the work of usedByMonth, for one allocation.
const maxProjectMonths = 5000

// usedByMonth returns what an allocation has paid for the usage of each of its months, whenever it
// paid. It returns nothing if that is too much work.
func (a *allocation) usedByMonth(v *command.Reading) (months []*pb.UsageSubtotal) {
	if a.project.Find(v) == nil {
		return nil
	}
	var used schema.Tally[int64]
	looked := 0
	for n := range tree.Subtree(v, a.project.Path, "") {
		for month, _ := calendar.Month(a.start); month <= v.Time; _, month = calendar.Month(month) {
			looked++
			if looked > maxProjectMonths {
				return nil
			}
			paid := rechargesOf(v, tree.Ref{Path: n.Path, Born: n.Born}, month)
			for _, key := range paid.Keys {
				if key.account == a.account {
					used.Add(month, paid.Sums[key])
				}
			}
		}
	}
	for month, _ := calendar.Month(a.start); month <= v.Time; _, month = calendar.Month(month) {
		months = append(months, &pb.UsageSubtotal{Name: schema.MonthName(month), Amount: schema.FormatSigned(used.Total(month), a.scale)})
	}
	return months
}
