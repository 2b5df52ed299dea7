package usage

import (
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
)

// Backlog gives how many records failed and are kept, and when the bill was due that was to be
// settled first; 0 is none.
func Backlog(r kv.Reader) (failed, due int64) {
	c, _ := failedCounts.Get(r, 0)
	for d := range bill.Schedule.All(r) {
		return c.n, d.When
	}
	return c.n, 0
}
