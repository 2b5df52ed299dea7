package usage

import "acquired/fsm/kv"

// Backlog gives how many records failed and are kept, and when the bill was due that was to be
// settled first; 0 is none.
func Backlog(r kv.Reader) (failed, due int64) {
	c, _ := failedCounts.Get(r, 0)
	for d := range dues.All(r) {
		return c.n, d.when
	}
	return c.n, 0
}
