package ledger

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/proto/fault"
)

// holdTally is a hold's state, recomputed from the journal.
type holdTally struct {
	hold
	// diverted is the amount captured for accounts other than the payee, and paidOut is the amount that
	// they received. The two must end up equal.
	diverted, paidOut money.Amount
}

// readHoldEntry applies an entry to the tally of its hold, if it has one.
func (c *verifier) readHoldEntry(e *entry) {
	if !e.kind.reducesPending() && e.kind != reserved && (e.kind != paidOut || e.hold == "") {
		return
	}
	if e.kind == lapsed && e.id.Index == c.v.Index {
		c.expired++
	}
	h := c.holdOf(e)
	if e.debit != h.debit || e.credit != h.credit && e.kind != paidOut {
		c.report("entry %s: its accounts do not match those of hold %s", e.id.String(), fault.Quote(e.hold))
	}
	counter, state := &h.held, holdOpen
	switch e.kind {
	case captured, diverted:
		counter, state = &h.captured, holdCaptured
	case released:
		counter, state = &h.released, holdReleased
	case lapsed:
		counter, state = &h.expired, holdExpired
	case paidOut:
		counter, state = &h.paidOut, h.state
	}
	tryAdd(counter, e.amount)
	if e.kind == diverted {
		tryAdd(&h.diverted, e.amount)
	}
	h.state = state
	rest, ok := h.tryRemaining()
	switch {
	case !ok:
		c.report("entry %s: it takes more from hold %s than was held", e.id.String(), fault.Quote(e.hold))
		delete(c.holds, e.hold)
	case rest.IsZero() && h.diverted == h.paidOut:
		c.endHold(h)
	}
}

// holdOf returns the tally of an entry's hold, creating it at the hold's first entry.
func (c *verifier) holdOf(e *entry) *holdTally {
	h, ok := c.holds[e.hold]
	if ok {
		return h
	}
	if e.kind != reserved || e.hold != e.name {
		c.report("entry %s: it is a %s of hold %s, which is not open", e.id.String(), entryKinds[e.kind], fault.Quote(e.hold))
	}
	h = &holdTally{hold: hold{
		name: e.hold, id: e.id, debit: e.debit, credit: e.credit, placed: e.time, document: e.document, description: e.description,
	}}
	if t := c.tallyOf(e.debit); t != nil {
		h.asset = t.asset
		t.placed++
	}
	c.holds[e.hold] = h
	c.res.Holds++
	if _, ok := findHold(c.v, e.hold); !ok {
		c.report("hold %s: entry %s places it, but it has no record", fault.Quote(e.hold), e.id.String())
	}
	return h
}

// holdOrigin has the fields of a hold that its first entry determines, apart from the accounts.
type holdOrigin struct{ Asset, Placed, Document, Description string }

func (h *hold) origin() holdOrigin {
	return holdOrigin{h.asset, calendar.Format(h.placed), h.document, fault.Quote(h.description)}
}

// endHold checks a hold that the journal has closed, and drops its tally.
func (c *verifier) endHold(h *holdTally) {
	delete(c.holds, h.name)
	c.closedHolds++
	if t := c.tallies[h.debit]; t != nil {
		t.placed--
	}
	record, ok := findHold(c.v, h.name)
	if !ok {
		return // already reported by holdOf
	}
	c.compareHold(&record, h)
	// A final capture can end with a release entry, but closes the hold as captured.
	if record.state != h.state && (record.state != holdCaptured || h.state != holdReleased || h.captured.IsZero()) {
		c.report("hold %s: the journal shows it as %s, but its record says %s", fault.Quote(h.name), h.state, record.state.text())
	}
}

// text is like String, but tolerates a corrupt value.
func (s holdState) text() string {
	if int(s) >= len(holdStates) {
		return "invalid"
	}
	return s.String()
}

// compareHold compares a stored hold with its tally.
func (c *verifier) compareHold(record *hold, h *holdTally) {
	scale := c.scaleOf(h.asset)
	if stored, computed := record.origin(), h.origin(); stored != computed {
		c.report("hold %s: its record has %+v, but entry %s, which placed it, has %+v", fault.Quote(h.name), stored, h.id.String(), computed)
	}
	if record.id != h.id || record.debit != h.debit || record.credit != h.credit {
		c.report("hold %s: its accounts do not match those of entry %s, which placed it", fault.Quote(h.name), h.id.String())
	}
	for _, part := range []struct {
		what             string
		computed, stored money.Amount
	}{
		{"held", h.held, record.held}, {"captured", h.captured, record.captured},
		{"released", h.released, record.released}, {"expired", h.expired, record.expired},
	} {
		if part.computed != part.stored {
			c.report("hold %s: the journal shows %[3]s %[2]s, but its record has %[4]s", fault.Quote(h.name), part.what, part.computed.Format(scale), part.stored.Format(scale))
		}
	}
	if h.diverted != h.paidOut {
		c.report("hold %s: %s was diverted from it to other accounts, but they received %s", fault.Quote(h.name), h.diverted.Format(scale), h.paidOut.Format(scale))
	}
}

// readHolds checks the stored holds against those that the journal left open, and against the expiry
// schedule.
func (c *verifier) readHolds() error {
	closed := uint64(0)
	for record := range holds.All(c.v) {
		h, openInJournal := c.holds[record.name]
		switch {
		case record.state != holdOpen && openInJournal:
			c.report("hold %s: it is still open in the journal, but its record says %s", fault.Quote(record.name), record.state.text())
		case record.state != holdOpen:
			closed++
		case !openInJournal:
			c.report("hold %s: it has nothing left in the journal, but its record says open", fault.Quote(record.name))
		default:
			c.compareHold(&record, h)
			c.readOpenHold(&record)
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	for expiry := range holdExpiries.All(c.v) {
		if h, ok := findHold(c.v, expiry.hold); !ok || h.state != holdOpen || h.expires != expiry.nanos {
			c.report("hold %s: it is scheduled to expire at %s, but it is not an open hold with that expiry", fault.Quote(expiry.hold), calendar.Format(expiry.nanos))
		}
	}
	if closed == c.closedHolds {
		return nil
	}
	return c.findStrayHolds()
}

// readOpenHold checks an open hold's expiry, and adds its remainder to the tallies of its accounts.
func (c *verifier) readOpenHold(record *hold) {
	if _, ok := holdExpiries.Get(c.v, holdExpiry{record.expires, record.name}); !ok {
		c.report("hold %s: its expiry, %s, is missing from the index of expiries", fault.Quote(record.name), calendar.Format(record.expires))
	}
	if record.expires <= c.v.Time && c.expired < command.MaxExpired {
		c.report("hold %s: it expired at %s, but is still open at %s", fault.Quote(record.name), calendar.Format(record.expires), calendar.Format(c.v.Time))
	}
	rest, _ := record.tryRemaining()
	if t := c.tallyOf(record.debit); t != nil {
		tryAdd(&t.reserved.debits, rest)
		t.openHolds++
	}
	if t := c.tallyOf(record.credit); t != nil {
		tryAdd(&t.reserved.credits, rest)
	}
}

// findStrayHolds reports the stored holds that no journal entry placed.
func (c *verifier) findStrayHolds() error {
	for record := range holds.All(c.v) {
		if e, ok := entries.Get(c.v, record.id); !ok || e.kind != reserved || e.hold != record.name {
			c.report("hold %s: no entry placed it", fault.Quote(record.name))
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	return nil
}
