package job

import (
	"cmp"
	"iter"
	"strings"

	"acquired/fsm/claim"
	"acquired/fsm/command"
	"acquired/fsm/kv"
)

// The room that a quota keeps for a large job would be idle until enough runs have ended. So a job may
// use it if its time limit ends by then. Such a start does not use up the submitter's turn: that could
// put others ahead of the submitter's own large job.

// quotaBackfillFormat is the first format with this rule.
const quotaBackfillFormat = 7

// maxOutlookReads is how many claims one search reads to predict when quotas have room.
const maxOutlookReads = 2000

// runEnd returns when the run with a claim reaches its time limit, or 0 for another kind of claim.
func runEnd(r kv.Reader, claimID string) int64 {
	text, isRun := strings.CutPrefix(claimID, runClaimPrefix)
	if !isRun {
		return 0
	}
	id, _ := parseID(text)
	j, _ := jobs.Get(r, id)
	return j.started + int64(mustOrder(r, id).limit)*1e6
}

// gapEnd returns the time by which a lane's jobs must end to use the room that is kept for larger ones,
// or 0 if they cannot use it.
func (c *chooser) gapEnd(q *queue, b *bench, l *lane) (end int64) {
	if !c.mayBackfill || c.withinQuota(q, b, l) == 0 {
		return 0
	}
	if c.outlook == nil {
		c.outlook = &claim.Outlook{Reads: maxOutlookReads, EndOf: func(id string) int64 { return runEnd(c.r, id) }}
	}
	for larger := range c.largerAhead(q, b, l) {
		if larger.beside > 0 || !c.isOverdue(larger.queue, &larger.found) {
			continue
		}
		room := c.outlook.RoomAt(c.r, c.now, &larger.quotas.headroom, larger.quotas.amountsOf(larger.lane.size))
		if room <= c.now {
			return 0
		}
		end = min(room, cmp.Or(end, room))
	}
	if c.mustHurry() { // it may have missed a larger job
		return 0
	}
	return end
}

// inGap returns those of a lane's first jobs that end in the gap.
func (c *chooser) inGap(q *queue, b *bench, l *lane) iter.Seq[order] {
	return func(yield func(order) bool) {
		end := c.gapEnd(q, b, l)
		if end == 0 {
			return
		}
		searched := uint64(0)
		for p := range places.From(c.r, place{l.number, l.first}) {
			o := mustOrder(c.r, p.job)
			if o.endsBy(c.now, end) && !yield(o) {
				return
			}
			searched++
			if searched == min(l.jobs, backfillDepth) {
				return
			}
		}
	}
}

// backfill returns a job in the gap that the worker can run by its own deadline.
func (c *chooser) backfill(q *queue, b *bench, l *lane, deadline int64) (id command.ID, ok bool) {
	for o := range c.inGap(q, b, l) {
		if o.endsBy(c.now, deadline) && c.w.understands(&o) {
			return o.id, true
		}
	}
	return id, false
}
