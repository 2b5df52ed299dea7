package ledger

import (
	"crypto/sha256"
	"encoding/binary"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// This part of Verify checks that the stored steps match the journal. It compares one checksum of each,
// and only looks up individual steps if the checksums differ, because those lookups take longer than the
// rest of the verification.

// readStep groups the journal's entries into steps. The entries of a step are consecutive.
func (c *verifier) readStep(e *entry) {
	if e.kind == lapsed {
		c.endStep() // an expiry belongs to no step
		return
	}
	if e.name == c.currentStep.name && e.part == c.currentStep.entries && c.currentStep.entries > 0 {
		c.currentStep.entries++
		return
	}
	c.endStep()
	if e.part != 0 && !c.locating {
		c.report("entry %s: it is part %d of step %s, but does not follow the previous part", e.id.String(), e.part, fault.Quote(e.name))
	}
	c.currentStep = step{name: e.name, first: e.id, entries: 1}
}

// endStep adds the current step to the journal's checksum. During locateSteps, it compares the step with
// its stored record instead.
func (c *verifier) endStep() {
	fromJournal := c.currentStep
	c.currentStep = step{}
	switch {
	case fromJournal.entries == 0:
	case c.locating:
		c.compareStep(&fromJournal)
	default:
		c.journalSteps.add(&fromJournal)
	}
}

// multiset is a checksum that does not depend on order: a sum of hashes.
type multiset [4]uint64

// add hashes a step's id and the range of its entries.
func (m *multiset) add(s *step) {
	b := command.AppendID(kv.AppendString(nil, s.name), s.first)
	sum := sha256.Sum256(kv.AppendUint(b, uint64(s.entries)))
	for i := range m {
		m[i] += binary.BigEndian.Uint64(sum[8*i:])
	}
}

// readSteps checks that the stored steps match those found in the journal.
func (c *verifier) readSteps() error {
	var stored multiset
	for s := range steps.All(c.v) {
		if s.entries > 0 {
			stored.add(&s)
		} else if s.kind == transferKind && s.body == "" {
			c.report("step %s: it is a transfer, but has no journal entry", fault.Quote(s.name))
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	if stored == c.journalSteps {
		return nil
	}
	return c.locateSteps()
}

// locateSteps reports each step whose record disagrees with the journal.
func (c *verifier) locateSteps() error {
	c.locating = true
	for e := range entries.All(c.v) {
		c.readStep(&e)
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	c.endStep()
	for s := range steps.All(c.v) {
		if e, ok := entries.Get(c.v, s.first); s.entries > 0 && (!ok || e.name != s.name) {
			c.report("step %s: its record has %d entries starting at %s, but they are not in the journal", fault.Quote(s.name), s.entries, s.first.String())
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	return nil
}

func (c *verifier) compareStep(fromJournal *step) {
	s, ok := steps.Get(c.v, kv.StringKey(fromJournal.name))
	switch {
	case !ok:
		c.report("step %s: journal entry %s refers to it, but it has no record", fault.Quote(fromJournal.name), fromJournal.first.String())
	case s.first != fromJournal.first || s.entries != fromJournal.entries:
		c.report("step %s: the journal has %d entries starting at %s, but its record has %d starting at %s", fault.Quote(s.name), fromJournal.entries, fromJournal.first.String(),
			s.entries, s.first.String())
	}
}

// readFailures checks that no id has both a stored failure and a successful step.
func (c *verifier) readFailures() error {
	for f := range failures.All(c.v) {
		if _, ok := steps.Get(c.v, kv.StringKey(f.name)); ok {
			c.report("step %s: it is recorded both as successful and as refused", fault.Quote(f.name))
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	return nil
}
