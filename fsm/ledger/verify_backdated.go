package ledger

import (
	"acquired/fsm/core/command"
)

// A backdated entry takes effect before the time at which it was written. For queries by effective time,
// the ledger keeps an index of these entries, running totals, and a trie of sums per account (see
// effective.go). This part of Verify checks all three against the journal.

// readBackdatedEntry checks a backdated entry's index record, and the running totals of its two
// accounts.
func (c *verifier) readBackdatedEntry(e *entry, debit, credit *tally) {
	if e.effective == 0 || !e.kind.posts() {
		return
	}
	c.backdated++
	if b, ok := backdatedEntries.Get(c.v, backdatedKey{e.effective, e.id}); !ok || b.debit != e.debit || b.credit != e.credit {
		c.report("entry %s: it is missing from the index of back-dated entries, or is indexed with the wrong accounts", e.id.String())
	}
	for _, t := range []*tally{debit, credit} {
		run, _ := runningTotals.Get(c.v, runningTotalKey{t.id, e.id})
		if run.posted != t.backdated {
			c.report("entry %[1]s: the back-dated entries of account %[3]s add up to %[2]s at this point, but the stored running total is %[4]s", e.id.String(),
				t.backdated.text(c, t.asset), t.path, run.posted.text(c, t.asset))
			t.backdated = run.posted // so that later entries do not repeat this finding
		}
	}
}

func (p *posted) text(c *verifier, asset string) string {
	scale := c.scaleOf(asset)
	return p.debits.Format(scale) + " debits and " + p.credits.Format(scale) + " credits"
}

// readBackdated checks the tries of backdated sums: first the leaves against the entries, and then the
// inner nodes against the leaves.
func (c *verifier) readBackdated() error {
	rows, leaves := uint64(0), uint64(0)
	instant := instantTally{sums: make(map[command.ID]*posted)}
	for b := range backdatedEntries.All(c.v) {
		rows++
		if b.key.effective != instant.nanos {
			leaves += instant.compare(c)
			instant = instantTally{nanos: b.key.effective, sums: make(map[command.ID]*posted)}
		}
		instant.read(c, &b)
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	leaves += instant.compare(c)
	runs, err := countRecords(c, runningTotals.All(c.v))
	if err != nil {
		return err
	}
	if rows != c.backdated || runs != 2*c.backdated {
		c.report("journal: %d entries are back-dated, but their index has %d records and %d running totals (expected one and two per entry)", c.backdated, rows, runs)
	}
	return c.readSums(leaves)
}

// instantTally sums, by account, the backdated entries that share one effective time.
type instantTally struct {
	nanos    int64
	accounts []command.ID
	sums     map[command.ID]*posted
}

func (n *instantTally) sumFor(account command.ID) *posted {
	p, ok := n.sums[account]
	if !ok {
		p = &posted{}
		n.sums[account] = p
		n.accounts = append(n.accounts, account)
	}
	return p
}

func (n *instantTally) read(c *verifier, b *backdated) {
	e, ok := entries.Get(c.v, b.key.id)
	if !ok {
		c.report("journal: entry %s is in the index of back-dated entries, but does not exist", b.key.id.String())
		return
	}
	debit, credit := n.sumFor(b.debit), n.sumFor(b.credit)
	debit.add(posted{debits: e.amount})
	credit.add(posted{credits: e.amount})
	if b.debitSum != *debit || b.creditSum != *credit {
		c.report("entry %s: the stored totals for its effective time do not match the journal", e.id.String())
	}
}

// compare checks the leaves for this effective time, and returns their expected number.
func (n *instantTally) compare(c *verifier) uint64 {
	for _, account := range n.accounts {
		c.compareSum(sumKeyAt(account, 0, n.nanos), *n.sums[account])
	}
	return uint64(len(n.accounts))
}

func (c *verifier) compareSum(key sumKey, want posted) {
	if s, _ := backdatedSums.Get(c.v, key); s.posted != want {
		c.report("account %s: the stored sum of its back-dated entries at time %d, level %d, does not match the journal", key.account.String(),
			key.prefix<<(8*key.level), key.level)
	}
}

// readSums recomputes the inner nodes from the leaves, and compares them with the stored ones. The table
// is sorted by account, then by level.
func (c *verifier) readSums(leaves uint64) error {
	var ancestors [rootLevel + 1]backdatedSum // the node being summed at each level
	expectedInner, storedInner, storedLeaves := uint64(0), uint64(0), uint64(0)
	finishNode := func(level uint8) {
		if ancestors[level] != (backdatedSum{}) {
			expectedInner++
			c.compareSum(ancestors[level].key, ancestors[level].posted)
		}
		ancestors[level] = backdatedSum{}
	}
	for s := range backdatedSums.All(c.v) {
		if s.key.level > 0 {
			storedInner++
			continue
		}
		storedLeaves++
		for level := uint8(1); level <= rootLevel; level++ {
			key := sumKeyAt(s.key.account, level, int64(s.key.prefix))
			if ancestors[level].key != key {
				finishNode(level)
				ancestors[level].key = key
			}
			ancestors[level].add(s.posted)
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	for level := uint8(1); level <= rootLevel; level++ {
		finishNode(level)
	}
	if storedLeaves != leaves || storedInner != expectedInner {
		c.report("journal: the index of back-dated entries should have %d leaf sums and %d inner sums, but has %d and %d", leaves, expectedInner, storedLeaves, storedInner)
	}
	return nil
}
