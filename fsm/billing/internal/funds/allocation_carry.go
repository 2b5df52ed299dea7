package funds

import "acquired/fsm/core/command"

// When an allocation (a grant of money for a period) ends, its unused money, the remainder, can be carried over to a
// later allocation, its successor. The successor is preferably the allocation that renews it. This file handles the
// case in which there is no such renewal, and the remainder goes to another allocation.

// UnlinkedCarryFormat is the first format after 5 that carries a remainder over even if its allocation has no renewal.
// Format 4 did so too.
const UnlinkedCarryFormat = 6

// endingNext returns the allocation that ends soonest after now, among those with the same source and resources as
// ended. It skips allocations that were declared a separate award.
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

// RemaindersToClaim returns the ids of the predecessors whose remainders this allocation can claim. Those remainders
// went to another allocation because no renewal existed yet, and their time to wait for a successor has not run out.
func (a *Allocation) RemaindersToClaim(tx *command.Tx) (ids []uint64) {
	if tx.Format < UnlinkedCarryFormat || a.Predecessor == 0 || a.End <= tx.Time {
		return nil
	}
	links := RenewalsOf(tx, a.Project.NodeID)
	for earlier := links.byID[a.Predecessor]; earlier != nil; earlier = links.byID[earlier.Predecessor] {
		if links.wentElsewhere(earlier) && earlier.carriesOverAt(tx.Time) && earlier.hasSameFunds(a) {
			ids = append(ids, earlier.ID)
		}
	}
	return ids
}

// wentElsewhere reports whether an allocation's remainder was carried over to one that does not renew it.
func (links *Renewals) wentElsewhere(a *Allocation) bool {
	return a.Successor != 0 && !links.descendsFrom(links.byID[a.Successor], a.ID)
}

// HasRemainderElsewhere reports whether another allocation holds the remainder for lack of a renewal.
func (a *Allocation) HasRemainderElsewhere(tx *command.Tx) bool {
	return tx.Format >= UnlinkedCarryFormat && RenewalsOf(tx, a.Project.NodeID).wentElsewhere(a)
}

// hasSuccessorAtDeadline reports whether a remainder that has waited until its deadline has a successor after all. That
// happens if it began to wait in format 5, which accepted only a renewal as the successor.
func (a *Allocation) hasSuccessorAtDeadline(tx *command.Tx) bool {
	wasWaiting := a.Due == a.endOfWait() && a.Successor == 0 && a.carriesOverAt(a.End)
	if tx.Format < UnlinkedCarryFormat || !wasWaiting {
		return false
	}
	_, ok := a.findSuccessor(tx)
	return ok
}

// carriesOverAt reports whether the remainder goes to a successor at a time, and not back to the source.
func (a *Allocation) carriesOverAt(now int64) bool {
	return a.CarryOver && !a.Cancelled && now < a.endOfWait()
}

// endOfWait returns when an ended allocation stops waiting for a successor and for late usage.
func (a *Allocation) endOfWait() int64 { return max(a.End+LateWindow, a.WaitsUntil) }
