package ledger

import (
	"cmp"
	"math"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// position is the sort key of a statement line. Lines are sorted by effective time, then by entry id,
// with an entry's debit before its credit. In a statement by log time, at is always 0, which gives the
// order of the journal.
type position struct {
	at   int64 // the effective time
	id   command.ID
	side side
}

// side selects one of the two lines of an entry. The values appear in cursors, so they must not change.
type side uint8

const (
	debitSide side = iota
	creditSide
	// afterBothSides is the position just after an entry.
	afterBothSides
)

func (p position) compare(q position) int {
	return cmp.Or(
		cmp.Compare(p.at, q.at),
		cmp.Compare(p.id.Index, q.id.Index),
		cmp.Compare(p.id.Counter, q.id.Counter),
		cmp.Compare(p.side, q.side),
	)
}

// boundary is a point in the ledger's history, just before a position. A past balance is the sum of the
// lines before a boundary, and a statement lists the lines between two.
type boundary struct {
	position
	// effective selects the order by effective time instead of log time.
	effective bool
	// journalID is where the boundary falls in the journal. Apart from backdated entries, those with a
	// lower id are before it.
	journalID command.ID
	// payer is the debit account of the entry at the position, if there is one.
	payer command.ID
}

// boundaryAt returns the boundary just before a position. A position without an id stands for the time
// p.at, in either order.
func boundaryAt(v *command.ReadView, p position, effective bool) boundary {
	b := boundary{position: p, effective: effective, journalID: p.id}
	if p.id == (command.ID{}) {
		b.journalID = firstIDAfter(v, p.at-1)
		if !effective {
			b.position = position{id: b.journalID}
		}
		return b
	}
	e, _ := entries.Get(v, p.id)
	b.payer = e.debit
	if effective && e.time != p.at {
		// The entry is backdated, so it sorts after everything that was logged up to its effective time.
		b.journalID = firstIDAfter(v, p.at)
	}
	return b
}

// boundaryAtEnd returns the boundary after all entries.
func boundaryAtEnd(v *command.ReadView, effective bool) boundary {
	end := command.ID{Index: v.Index + 1}
	b := boundary{position: position{id: end}, effective: effective, journalID: end}
	if effective {
		b.at = math.MaxInt64
	}
	return b
}

// firstIDAfter returns an id that splits the journal at a log time: the entries with a lower id are
// those logged at or before it. Log time never decreases, so this is a binary search over log indexes.
func firstIDAfter(v *command.ReadView, nanos int64) command.ID {
	switch {
	case nanos < 0:
		return command.ID{}
	case nanos >= v.Time:
		return command.ID{Index: v.Index + 1}
	}
	low, high := uint64(0), v.Index+1
	for low < high {
		middle := low + (high-low)/2
		e, ok := first(entries.From(v, command.ID{Index: middle}))
		if !ok || e.time > nanos {
			high = middle
			continue
		}
		low = e.id.Index + 1
	}
	return command.ID{Index: low}
}

// limitsFor returns the exclusive upper limits of an account's entries before the boundary: one in the
// journal, and one in the index of backdated entries.
func (b *boundary) limitsFor(account command.ID) (command.ID, backdatedKey) {
	journalID := b.journalID
	key := backdatedKey{b.at, b.id}
	// A boundary between the two lines of an entry comes after that entry for the payer only.
	includesEntry := b.side == afterBothSides || (b.side == creditSide && b.payer == account)
	if includesEntry {
		key.id = next(key.id)
		if b.journalID == b.id {
			journalID = next(journalID)
		}
	}
	return journalID, key
}

// postedBefore returns an account's posted totals at a boundary. effective.go explains the correction
// for backdated entries.
func postedBefore(r kv.Reader, account command.ID, b *boundary) posted {
	journalID, key := b.limitsFor(account)
	c := countersBefore(r, account, journalID)
	sum := posted{c.debitsPosted, c.creditsPosted}
	if b.effective {
		sum.subtract(backdatedLoggedBefore(r, account, journalID))
		sum.add(backdatedBefore(r, account, key))
	}
	return sum
}

// countersBefore returns an account's counters after its last journal entry before an id.
func countersBefore(r kv.Reader, account, id command.ID) counters {
	e, ok := first(entriesByAccount.Scan(r, account, id, true))
	switch {
	case !ok:
		return counters{}
	case e.debit == account:
		return e.debitAfter
	}
	return e.creditAfter
}
