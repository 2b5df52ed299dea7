package funds

import "acquired/fsm/command"

// UnlinkedCarryFormat carries a remainder over even if its allocation has no renewal, as format 4 did.
const UnlinkedCarryFormat = 6

// endingNext returns the allocation with the same funds as an ended one that ends next, except for separate awards.
func (links *Renewals) endingNext(ended *Allocation, now int64) (next Allocation, ok bool) {
	for _, other := range links.all {
		fits := other.ID != ended.ID && other.End > now && other.hasSameFunds(ended)
		if fits && (!ok || other.End < next.End) && !links.isSeparate(other) {
			next, ok = *other, true
		}
	}
	return next, ok
}

// isSeparate reports whether an allocation was declared a separate award, or continues one.
func (links *Renewals) isSeparate(a *Allocation) bool {
	for a.Predecessor != 0 {
		a = links.byID[a.Predecessor]
	}
	return a.Link == linkNamed
}

// RemaindersToClaim returns the ids of the allocation's predecessors whose remainders went elsewhere for
// lack of a renewal, and could still be waiting for one.
func (a *Allocation) RemaindersToClaim(tx *command.Tx) (ids []uint64) {
	if tx.Format < UnlinkedCarryFormat || a.Predecessor == 0 || a.End <= tx.Time {
		return nil
	}
	links := RenewalsOf(tx, a.Project.Born)
	for earlier := links.byID[a.Predecessor]; earlier != nil; earlier = links.byID[earlier.Predecessor] {
		wentElsewhere := earlier.Successor != 0 && !links.descendsFrom(links.byID[earlier.Successor], earlier.ID)
		if wentElsewhere && earlier.carriesOverAt(tx.Time) && earlier.hasSameFunds(a) {
			ids = append(ids, earlier.ID)
		}
	}
	return ids
}

// carriesOverAt reports whether the remainder goes to a successor at a time, and not back to the source.
func (a *Allocation) carriesOverAt(now int64) bool {
	return a.CarryOver && !a.Cancelled && now < a.endOfWait()
}

// endOfWait returns when an ended allocation stops waiting for a successor and for late usage.
func (a *Allocation) endOfWait() int64 { return max(a.End+LateWindow, a.WaitsUntil) }
