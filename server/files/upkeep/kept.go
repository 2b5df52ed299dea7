package upkeep

import (
	"iter"
	"time"

	"acquired/fsm/core/kv"
	"acquired/fsm/drive"
)

// A store may refuse to delete garbage for years, for example under object lock. Such garbage is called kept. Its
// records stay in the state, at the front of the queue, so the leader must get past them to reach newer garbage. It
// does so by remembering one position for each tier, however many objects are kept, and goes over everything before
// those positions in an occasional pass. A new leader knows no positions, and so tries all garbage once.

const (
	// The pause between two passes doubles up to maxKeptBackoff.
	maxKeptBackoff = time.Hour
	// It is also at least retryDelay for each kept object, up to maxKeptPause, because services charge for requests.
	maxKeptPause = 24 * time.Hour
)

// queuePosition is a place in the queue of garbage. The zero value is before all garbage.
type queuePosition struct {
	due    int64
	object uint64
}

func positionOf(g drive.Garbage) queuePosition { return queuePosition{g.Due, g.Object} }

func (p queuePosition) isAfter(other queuePosition) bool {
	return p.due > other.due || p.due == other.due && p.object > other.object
}

// keptGarbage divides the due garbage into a part that a sweep deletes at once, and a part that waits for the next
// pass. In the zero value, nothing waits.
type keptGarbage struct {
	// lastKept has the last kept garbage of each tier. Tiers are separate, so that one store's locks do not delay the
	// garbage of another store that is only down.
	lastKept map[string]queuePosition
	// end is the greatest position in lastKept.
	end queuePosition
	// skipped is a position up to which all garbage waits, so that no sweep needs to read it.
	skipped queuePosition

	// nextPass is when the next pass starts. It stays in the past until that pass has ended.
	nextPass time.Time
	backoff  time.Duration
	// passed is how far the current pass has come, and left counts the garbage that it has not deleted.
	passed queuePosition
	left   int
}

func (k *keptGarbage) waits(g drive.Garbage) bool {
	at := positionOf(g)
	return !at.isAfter(k.skipped) || !at.isAfter(k.lastKept[g.Tier])
}

// add makes the garbage wait, with all that precedes it in its tier.
func (k *keptGarbage) add(g drive.Garbage, now time.Time) {
	if k.lastKept == nil {
		k.lastKept = make(map[string]queuePosition)
		k.backoff, k.nextPass = retryDelay, now.Add(retryDelay)
	}
	at := positionOf(g)
	if at.isAfter(k.lastKept[g.Tier]) {
		k.lastKept[g.Tier] = at
	}
	if at.isAfter(k.end) {
		k.end = at
	}
}

// fresh returns the due garbage that does not wait.
func (k *keptGarbage) fresh(r kv.Reader, now int64) iter.Seq[drive.Garbage] {
	return func(yield func(drive.Garbage) bool) {
		allWait := true
		for g := range drive.DueGarbageAfter(r, k.skipped.due, k.skipped.object, now) {
			if !k.waits(g) {
				allWait = false
				if !yield(g) {
					return
				}
			} else if allWait {
				k.skipped = positionOf(g)
			}
		}
	}
}

func (k *keptGarbage) isPassDue(now time.Time) bool {
	return k.lastKept != nil && !now.Before(k.nextPass)
}

// restOfPass returns the waiting garbage that the current pass has not reached, and that is due at a log time.
func (k *keptGarbage) restOfPass(r kv.Reader, now int64) iter.Seq[drive.Garbage] {
	return func(yield func(drive.Garbage) bool) {
		for g := range drive.DueGarbageAfter(r, k.passed.due, k.passed.object, min(now, k.end.due)) {
			if k.waits(g) && !yield(g) {
				return
			}
		}
	}
}

// endPass schedules the next pass, unless this one has left nothing.
func (k *keptGarbage) endPass(now time.Time) {
	if k.left == 0 {
		*k = keptGarbage{}
		return
	}
	k.backoff = min(2*k.backoff, maxKeptBackoff)
	forRequests := time.Duration(min(k.left, int(maxKeptPause/retryDelay))) * retryDelay
	k.nextPass = now.Add(max(k.backoff, forRequests))
	k.passed, k.left = queuePosition{}, 0
}
