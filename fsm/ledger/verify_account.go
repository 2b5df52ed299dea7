package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// tally is an account's state, recomputed from the journal.
type tally struct {
	id    command.ID
	path  path.Path
	asset string
	counters
	// backdated is the sum of the backdated entries so far. reserved is the sum still reserved by open
	// holds.
	backdated, reserved posted
	// openHolds counts the open holds in which the account is the payer.
	openHolds uint64
	changes
	// gone marks a removed account, and last holds its stored final counters.
	gone bool
	last counters
}

// tallyOf returns an account's tally, creating it on first use. It returns nil for an unknown account.
func (c *verifier) tallyOf(id command.ID) *tally {
	t, ok := c.tallies[id]
	if !ok {
		a, live := accounts.Get(c.v, id)
		if !live {
			if a, ok = goneAccounts.Get(c.v, id); !ok {
				return nil
			}
		}
		t = &tally{id: id, path: a.path, asset: a.asset, gone: !live, last: a.counters}
		c.tallies[id] = t
	}
	if t.gone {
		c.goneCandidates = append(c.goneCandidates, t)
	}
	return t
}

// endGone checks the accounts that were removed at a log index, and drops their tallies to bound memory
// use.
func (c *verifier) endGone(index uint64) {
	for _, t := range c.goneCandidates {
		d, removed := departures.Get(c.v, departureKey{index, t.id})
		if _, ok := c.tallies[t.id]; !removed || !ok {
			continue
		}
		c.goneAccounts++
		delete(c.tallies, t.id)
		c.forgetChanges(t.path)
		if t.counters != t.last || d.path != t.path {
			scale := c.scaleOf(t.asset)
			c.report("account %s: it was removed at index %d with computed totals of %s, but its record has %s", t.path, index, t.counters.text(scale), t.last.text(scale))
		}
	}
	c.goneCandidates = c.goneCandidates[:0]
}

// assetTally is an asset's totals, recomputed from its accounts.
type assetTally struct {
	counters
	accounts, transfers uint64
	// overflowed is set if a total exceeded maxTotal.
	overflowed bool
}

func (c *verifier) assetTallyOf(asset string) *assetTally {
	s, ok := c.assetTallies[asset]
	if !ok {
		s = &assetTally{}
		c.assetTallies[asset] = s
	}
	return s
}

func (s *assetTally) add(more *counters) { s.overflowed = !s.adjust(counters{}, *more) || s.overflowed }

// readAccounts checks each account against its tally and its limits.
func (c *verifier) readAccounts() error {
	for a := range accounts.All(c.v) {
		c.res.Accounts++
		totals := c.assetTallyOf(a.asset)
		totals.accounts++
		totals.add(&a.counters)
		t, ok := c.tallies[a.id]
		if !ok {
			t = &tally{id: a.id, path: a.path, asset: a.asset}
		}
		scale := c.scaleOf(a.asset)
		if t.counters != a.counters {
			c.report("account %s: its journal entries add up to %s, but its record has %s", a.path, t.counters.text(scale), a.counters.text(scale))
		}
		if t.openHolds != a.openHolds {
			c.report("account %s: it has %d open holds, but its record counts %d", a.path, t.openHolds, a.openHolds)
		}
		if t.reserved.debits != a.debitsPending || t.reserved.credits != a.creditsPending {
			c.report("account %s: its open holds add up to %s in pending debits and %s in pending credits, but its record has %s and %s", a.path, t.reserved.debits.Format(scale),
				t.reserved.credits.Format(scale), a.debitsPending.Format(scale), a.creditsPending.Format(scale))
		}
		if n := tree.Find(c.v, a.path); n == nil || n.Kind != tree.Account {
			c.report("account %s: it is missing from the access tree", a.path)
		}
		c.readLimits(&a, scale)
		c.readDay(&a, t, scale)
		c.readVersion(&a, t)
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	return nil
}

// readLimits reports an account that violates its limits, kind or state.
func (c *verifier) readLimits(a *account, scale uint8) {
	for _, err := range []error{a.mustBeWithinOverdraft(scale), a.mustBeWithinCeiling(scale)} {
		if err != nil {
			c.report("%s", fault.Message(err))
		}
	}
	if int(a.kind) >= len(accountKinds) || int(a.state) >= len(accountStates) {
		c.report("account %s: unknown kind %d or state %d", a.path, a.kind, a.state)
		return
	}
	switch {
	case a.empty() && a.kind == ephemeral && a.counters != counters{}:
		c.report("account %s: it is ephemeral and has been emptied, but was not removed", a.path)
	case !a.empty() && (a.kind == transient || a.state == closed):
		c.report("account %s: it is %s and %s, so it must be empty, but it is not", a.path, accountKinds[a.kind], accountStates[a.state])
	}
}

// readGone checks that each removed account is empty and ephemeral, and was removed at its last journal
// entry.
func (c *verifier) readGone() error {
	count := uint64(0)
	for a := range goneAccounts.All(c.v) {
		count++
		c.assetTallyOf(a.asset).add(&a.counters)
		if _, exists := accounts.Get(c.v, a.id); exists || !a.empty() || a.kind != ephemeral {
			c.report("account %s: it is recorded as removed, but still exists, is not empty or is not ephemeral", a.path)
		}
		if t, ok := c.tallies[a.id]; ok && t.gone {
			c.report("account %s: it was removed, but no removal is recorded after its last journal entry", a.path)
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	stored, err := countRecords(c, departures.All(c.v))
	if err != nil {
		return err
	}
	if count != c.goneAccounts || stored != count {
		c.report("journal: the counts of removed accounts differ: %d in the journal, %d removed accounts stored, %d removal times stored", c.goneAccounts, count, stored)
	}
	return nil
}

// readMetadata reports metadata whose account does not exist.
func (c *verifier) readMetadata() error {
	for p := range metadata.All(c.v) {
		if _, ok := accounts.Get(c.v, p.account); !ok {
			c.report("metadata %s: its account does not exist", p.account.String())
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	return nil
}

// readAssets compares the totals with the accounts, and debits with credits.
func (c *verifier) readAssets() error {
	for a := range assets.All(c.v) {
		c.res.Assets++
		s := c.assetTallyOf(a.code)
		delete(c.assetTallies, a.code)
		if what := describeAsset(a.code, uint32(a.scale)); !c.createdAssets[what] {
			c.report("asset %s: its creation is missing from the audit log (expected the line %q)", a.code, what)
		}
		if s.overflowed || s.counters != a.totals {
			c.report("asset %s: its accounts add up to %s, but its record has %s", a.code, s.counters.text(a.scale), a.totals.text(a.scale))
		}
		if s.debitsPosted != s.creditsPosted || s.debitsPending != s.creditsPending {
			c.report("asset %s: debits and credits do not balance: %s", a.code, s.counters.text(a.scale))
		}
		if s.accounts != a.accounts || s.transfers != a.transfers {
			c.report("asset %s: it has %d accounts and %d posted entries, but its record counts %d and %d", a.code, s.accounts, s.transfers, a.accounts, a.transfers)
		}
	}
	if n := len(c.assetTallies); n > 0 {
		c.report("accounts refer to %d assets that do not exist", n)
	}
	return nil
}
