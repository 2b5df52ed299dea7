package usage

import (
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
)

// scheduledSince returns, for each project with a bill that awaits a settlement, the month of its oldest.
func scheduledSince(r kv.Reader) map[uint64]int64 {
	oldest := make(map[uint64]int64)
	for d := range bill.Schedule.All(r) {
		if month, ok := oldest[d.Bill.Project]; !ok || d.Bill.Month < month {
			oldest[d.Bill.Project] = d.Bill.Month
		}
	}
	return oldest
}
