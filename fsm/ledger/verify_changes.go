package ledger

import (
	"strings"

	"acquired/fsm/audit"
	"acquired/fsm/calendar"
	"acquired/fsm/internal/salt"
	"acquired/fsm/money"
	"acquired/fsm/path"
)

// changes are what commands changed of an account by their entries: its version, and
// what it spent on the newest of its days.
type changes struct {
	spending
	// commands is how many changed it.
	commands uint64
	// placed is how many holds of it are open.
	placed int
	// met: the command that is being read has entries of it. Before these were its
	// counters and its open holds, and what it had spent: on its newest day, and on that
	// of the command.
	met          bool
	before       counters
	placedBefore int
	spentBefore  spending
	spentToday   money.Amount
}

// spending is what entries spent on a day.
type spending struct {
	day   int64
	spent money.Amount
}

func (s *spending) startDay(today int64) {
	if s.day != today {
		*s = spending{day: today}
	}
}

// meet notes what an entry is about to change.
func (c *verifier) meet(e *entry, t *tally, pays bool) {
	if c.archived.covers(e.id.Index) { // it is unknown where its command ends
		t.startDay(e.time / day)
	} else if !t.met {
		t.met, t.before, t.placedBefore, t.spentBefore = true, t.counters, t.placed, t.spending
		t.startDay(e.time / day)
		t.spentToday = t.spent
		c.met = append(c.met, t)
	}
	if pays && e.kind.spends() && !grow(&t.spent, e.amount) {
		t.spent = money.Max
	}
}

// endChanges counts what the entries of a command changed. An account that is as it was
// has not come to the day of the command.
func (c *verifier) endChanges() {
	for _, t := range c.met {
		if t.counters != t.before || t.placed != t.placedBefore || t.spent != t.spentToday {
			t.commands++
		} else {
			t.spending = t.spentBefore
		}
		t.met = false
	}
	c.met = c.met[:0]
}

// beginStep ends what the step before changed, if either is of another domain: such steps are
// written one by one, and those of a caller together.
func (c *verifier) beginStep(e *entry) {
	if e.part == 0 && e.kind != lapsed && strings.Contains(e.name+c.run.name, "#") {
		c.endChanges()
	}
}

// readAccountLine notes what a command made of assets and accounts that has no entries.
func (c *verifier) readAccountLine(l *audit.Line) {
	name, what := carriedOut(l)
	switch one := len(l.Accounts) == 1; {
	case name == "ledger.create_asset":
		c.created[what] = true
	case name == "ledger.open_account" && one:
		delete(c.changed, l.Accounts[0])
	case (name == "ledger.change_account" || name == "ledger.close_account") && one:
		c.changed[l.Accounts[0]]++
	case name == "ledger.drop_audit":
		c.lastDrop = l.Details
	}
}

// readPeriodLine wants a period that was closed to be the next of those that are kept.
func (c *verifier) readPeriodLine(l *audit.Line) {
	name, recorded := carriedOut(l)
	if name != "ledger.close_period" {
		return
	}
	if c.periodsClosed++; c.periodsClosed > len(c.allPeriods) {
		c.find("audit line %s: no such period is closed: %s", l.ID.String(), l.What)
		return
	}
	p := c.allPeriods[c.periodsClosed-1]
	what := audit.Clip(describePeriod(p.name, p.until), audit.MaxText)
	sameWords := p.principal == l.Principal && what == audit.Clip(recorded, audit.MaxText)
	// An erasure changes the names in the period and in its line at different times, or only in one of them.
	if l.HasErasedWords() || salt.HasPseudonym(string(p.principal)) || salt.HasPseudonym(p.name) {
		sameWords = strings.Contains(recorded, calendar.Format(p.until))
	}
	if p.index != l.ID.Index || p.time != l.Time || !sameWords {
		c.find("audit line %s: it is to %s, what was closed at index %d is to %s, by %s at %s", l.ID.String(), l.What, p.index, what,
			p.principal, calendar.Format(p.time))
	}
}

// forgetChanges: of a path whose account went, unless it was opened anew.
func (c *verifier) forgetChanges(at path.Path) {
	if _, ok := accountsByPath.Find(c.v, at); !ok {
		delete(c.changed, at)
	}
}

// readDay compares what the account spent on the day on which entries changed it last.
func (c *verifier) readDay(a *account, t *tally, scale uint8) {
	switch {
	case t.commands == 0 && a.spent.IsZero(): // its day is any
	case t.commands == 0 && t.spent.IsZero() && c.archived.covers(a.id.Index): // its newest entries may have changed nothing
	case a.day != t.day:
		c.find("account %s: its day is %d, its entries end on day %d", a.path, a.day, t.day)
	case a.spent != t.spent:
		c.find("account %s: its entries spend %s on day %d, it says %s", a.path, t.spent.Format(scale), a.day, a.spent.Format(scale))
	}
}

// readVersion compares the version with the commands that changed the account: the
// one that opened it, those about it, and those that made entries of it, and with that
// of the one before it.
func (c *verifier) readVersion(a *account, t *tally) {
	if c.archived.covers(a.id.Index) {
		return // only the audit log tells its commands apart
	}
	commands := 1 + c.changed[a.path] + t.commands
	if before := versionBefore(c.v, a.path); a.version != before+commands {
		c.find("account %s: %d commands changed it from version %d on, its version is %d", a.path, commands, before, a.version)
	}
}
