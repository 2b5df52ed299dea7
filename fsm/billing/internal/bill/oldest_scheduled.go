package bill

import "acquired/fsm/core/kv"

// OldestScheduled maps the unique id (NodeID) of each project to the month of its oldest bill that awaits settlement.
// Projects without such a bill are absent. It lets a list of all projects skip their years of settled bills.
type OldestScheduled map[uint64]int64

// FindOldestScheduled builds the map from the settlement queue. It returns nil only if the queue has more than limit
// bills.
func FindOldestScheduled(r kv.Reader, limit int) OldestScheduled {
	oldest := make(OldestScheduled)
	read := 0
	for scheduled := range SettlementQueue.All(r) {
		if read == limit {
			return nil
		}
		read++
		if month, ok := oldest[scheduled.Bill.Project]; !ok || scheduled.Bill.Month < month {
			oldest[scheduled.Bill.Project] = scheduled.Bill.Month
		}
	}
	return oldest
}

// FirstToRead returns the month at which to start reading a project's bills, in order to find all scheduled
// ones and those of the current month. A nil map skips nothing.
func (oldest OldestScheduled) FirstToRead(project uint64, currentMonth int64) int64 {
	if oldest == nil {
		return 0
	}
	if month, ok := oldest[project]; ok {
		return min(month, currentMonth)
	}
	return currentMonth
}
