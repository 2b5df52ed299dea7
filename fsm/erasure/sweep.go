package erasure

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/history"
	"acquired/fsm/tree"
)

// This file runs erasures in the background. A pass visits every record of every table, and then the earlier
// versions of records in the history. Each log entry does one step of a pass, and up to maxTogether erasures share
// it.

const (
	// maxTogether is how many erasures share one pass over the records.
	maxTogether = 32
	// maxPasses makes an erasure finish even if somebody keeps writing the person's name.
	maxPasses = 8
)

// sweep is the progress of an unfinished erasure. Between two steps, a command can copy a name from a
// record ahead of the cursor to one behind it, so passes repeat until one changes nothing.
type sweep struct {
	person personal.Person
	next   cursor
	passes uint32
	// erased and remaining count the records of this pass.
	erased, remaining uint64
}

func (s *sweep) fields(f kv.Fields) kv.Fields {
	return f.With(s.person.Fields).Text(&s.next.table, (*string)(&s.next.key)).Uint32(&s.passes).Uint(&s.erased, &s.remaining)
}

var sweeps = kv.NewTable(&Schema, "erasure/sweep", (*sweep).fields, func(s sweep) kv.Uint64Key { return kv.Uint64Key(s.person.ID) }, kv.Resident)

// Due asks for log entries while an erasure runs.
func Due(r kv.Reader, now int64) (nanos int64, ok bool) { return now, isRunning(r) }

func isRunning(r kv.Reader) bool { return !sweeps.Untyped().IsEmpty(r) }

// Step continues the erasures, and reports whether there are any. The history must have been saved.
func Step(tx *command.Tx) (ran bool) {
	if tx.Format < personal.Format || !isRunning(tx) {
		return false
	}
	tx.Within(worklimit.Unlimited, func() { newStep(tx).run() })
	history.SaveExpiry(tx)
	return true
}

// step is one log entry's share of a pass.
type step struct {
	tx *command.Tx
	*catalog
	// targets all have the same cursor.
	targets  []*target
	searched uint64
}

// target is a sweep during a step.
type target struct {
	sweep
	matcher *matcher
	// erasedNow counts the records of this step.
	erasedNow uint64
}

// newStep continues the pass that is under way, or starts one.
func newStep(tx *command.Tx) *step {
	var next cursor
	for one := range sweeps.All(tx) {
		if one.next != (cursor{}) {
			next = one.next
		}
	}
	s := &step{tx: tx, catalog: newCatalog()}
	for one := range sweeps.All(tx) {
		if one.next == next && len(s.targets) < maxTogether {
			t := &target{sweep: one}
			noteSuccessors(tx, &t.person)
			t.matcher = newMatcher(t.person, tx.Format)
			s.targets = append(s.targets, t)
		}
	}
	return s
}

func (s *step) run() {
	next := s.targets[0].next
	if next == (cursor{}) {
		for _, t := range s.targets {
			s.movePast(&t.person)
		}
	}
	next = s.sweepTables(next)
	if next.table == inHistory {
		history.SaveExpiry(s.tx)
		next = s.sweepHistory(next)
	}
	for _, t := range s.targets {
		endStep(s.tx, &t.person)
		s.saveProgress(t, next)
	}
}

func endStep(tx *command.Tx, p *personal.Person) {
	for _, hook := range hooks() {
		if hook.EndStep != nil {
			hook.EndStep(tx, p)
		}
	}
}

// isDone is false for the first record, so that every step makes progress.
func (s *step) isDone() bool { return s.searched > 0 && kv.MeterOf(s.tx).BillingStepDone() }

// movePast moves the history of the person's node, roles and rules from the person's paths to the alias. It does so
// in one step, so that a history query never sees them half moved.
func (s *step) movePast(p *personal.Person) {
	tx := s.tx.Tx
	tables := slices.DeleteFunc(slices.Clone(s.tables), func(t kv.AnyTable) bool { return !t.KeepsHistory() })
	for _, at := range p.Paths() {
		for n, version := range tree.FormerNodes(tx, string(keyOf(at))) {
			if n.NodeID != p.ID {
				continue
			}
			since := version.Since(tx)
			for _, table := range tables {
				table.MovePast(tx, at, p.AliasOf(at), since, version.Until)
			}
		}
	}
}

func (s *step) sweepTables(from cursor) (next cursor) {
	for row, rule := range s.rows(s.tx, from) {
		if s.isDone() {
			return cursor{row.Table(), row.Key()}
		}
		s.searched++
		for _, t := range s.targets {
			if t.matcher.mayConcern(s.tx, row, rule) {
				t.count(t.matcher.eraseRow(s.tx, row, rule))
			}
		}
	}
	return cursor{inHistory, from.keyIn(inHistory)}
}

// sweepHistory returns the zero cursor at the end of the pass.
func (s *step) sweepHistory(from cursor) (next cursor) {
	for version := range s.tx.PastRows(from.key) {
		if s.isDone() {
			return cursor{inHistory, version.Position}
		}
		s.searched++
		if version.Record != nil {
			s.eraseVersion(version)
		}
	}
	return cursor{}
}

func (s *step) eraseVersion(version kv.PastRow) {
	rule := s.rules[version.Table()]
	for _, t := range s.targets {
		if !t.matcher.mayConcern(s.tx, version.Row, rule) {
			continue
		}
		if t.matcher.isAtOwnPath(version.Row) {
			// movePast did not move this version, so it dates from a time when nobody had the path.
			version.Forget(s.tx.Tx)
			t.count(true, "")
			return
		}
		result, _ := t.matcher.erased(s.tx, version.Row, rule)
		changed := !isSame(version.Row, result)
		if changed {
			version.Rewrite(s.tx.Tx, result)
			version.Row = result
		}
		t.count(changed, t.matcher.mention(result))
	}
}

// isAtOwnPath reports whether a record's key is a path that only the person has had.
func (m *matcher) isAtOwnPath(row kv.Row) bool {
	return slices.ContainsFunc(m.Tenures, func(t personal.Tenure) bool { return row.Key() == keyOf(t.Path) && m.HeldAlone(t.Path) })
}

func (t *target) count(changed bool, remaining string) {
	if changed {
		t.erased++
		t.erasedNow++
	}
	if remaining != "" {
		t.remaining++
	}
}

// saveProgress stores the cursor of an unfinished pass. After a full pass, it starts another if this pass changed
// anything and maxPasses allows it, and otherwise marks the erasure as finished.
func (s *step) saveProgress(t *target, next cursor) {
	id := kv.Uint64Key(t.person.ID)
	e, _ := erasures.Get(s.tx, id)
	e.searched += s.searched
	e.erased += t.erasedNow
	switch {
	case next != (cursor{}):
		t.next = next
		sweeps.Put(s.tx.Tx, t.sweep)
	case t.erased > 0 && t.passes+1 < maxPasses:
		sweeps.Put(s.tx.Tx, sweep{person: t.person, passes: t.passes + 1})
	default:
		e.finished, e.remaining = s.tx.Time, t.remaining
		sweeps.Delete(s.tx.Tx, id)
	}
	erasures.Put(s.tx.Tx, e)
}
