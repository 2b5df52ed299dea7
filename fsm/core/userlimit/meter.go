package userlimit

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// This file keeps each user's usage equal to the sum over the records of the counted tables. Records from before
// format 4 are added in the background, in order of their keys (the backfill). A change updates the usage only if
// the backfill has passed the record, so that no record is counted twice.

// A Meter says how the records of a table count.
type Meter[V any] struct {
	// Uses returns the user of a record, and at most one Use for each limit. It must give the same
	// result for as long as the record is stored, so anything else that it reads must not change.
	Uses func(r kv.Reader, v *V) (User, []Use)
	// Same, if it is set, reports that two versions of a record count the same. It saves calls of Uses.
	Same func(before, after *V) bool
	// Upgrade, if it is set, fills in what a record from before format 4 lacks for Uses.
	Upgrade func(r kv.Reader, v *V)
}

// countedTable is a table with a Meter, without its types.
type countedTable struct {
	name string
	// backfill counts up to n records, beginning at a key. It returns how many it counted, and the
	// progress after them.
	backfill func(tx *kv.Tx, from kv.RawKey, n int) (int, progress)
	// each visits the uses of the records that are counted so far.
	each func(r kv.Reader, visit func(User, []Use))
}

// countedTables are sorted by name.
var countedTables []countedTable

// progress says which records of a table are counted: all if done is set, and otherwise those whose
// keys are before next. Without a record, none is.
type progress struct {
	table string
	next  string
	done  bool
}

func (p *progress) fields(f kv.Fields) kv.Fields { return f.Text(&p.table, &p.next).Bool(&p.done) }

var progresses = kv.NewHashed(&Schema, "user_limit/progress", (*progress).fields,
	func(p progress) kv.StringKey { return kv.StringKey(p.table) }, kv.Resident)

func isCounted(r kv.Reader, table string, key kv.RawKey) bool {
	p := progresses.Ref(r, kv.StringKey(table))
	return p != nil && (p.done || string(key) < p.next)
}

// Count makes every change of the table update the usage of its users. Call it in an init function,
// at most once for a table.
func Count[K kv.Key, V any](table *kv.Table[K, V], m Meter[V]) {
	name := table.Name()
	table.OnChange(func(tx *kv.Tx, key kv.RawKey, before, after *V) {
		if isCounted(tx, name, key) {
			m.update(tx, before, after)
		}
	})
	countedTables = append(countedTables, countedTable{
		name: name,
		backfill: func(tx *kv.Tx, from kv.RawKey, n int) (counted int, p progress) {
			for key, v := range table.FromRaw(tx, from) {
				if counted == n {
					return counted, progress{table: name, next: string(key)}
				}
				if m.Upgrade != nil {
					m.Upgrade(tx, &v)
					table.Put(tx, v)
				}
				m.update(tx, nil, &v)
				counted++
			}
			return counted, progress{table: name, done: true}
		},
		each: func(r kv.Reader, visit func(User, []Use)) {
			for key, v := range table.FromRaw(r, "") {
				if !isCounted(r, name, key) {
					return
				}
				visit(m.Uses(r, &v))
			}
		},
	})
	slices.SortFunc(countedTables, func(a, b countedTable) int { return strings.Compare(a.name, b.name) })
}

func (m Meter[V]) update(tx *kv.Tx, before, after *V) {
	if before != nil && after != nil && m.Same != nil && m.Same(before, after) {
		return
	}
	var oldUser, newUser User
	var oldUses, newUses []Use
	if before != nil {
		oldUser, oldUses = m.Uses(tx, before)
	}
	if after != nil {
		newUser, newUses = m.Uses(tx, after)
	}
	if oldUser == newUser {
		replaceUses(tx, newUser, oldUses, newUses)
		return
	}
	replaceUses(tx, oldUser, oldUses, nil)
	replaceUses(tx, newUser, nil, newUses)
}

// BackfillStep is how many records one call of Backfill counts. A record can have 64 KiB.
const BackfillStep = 500

// Backfill counts some of the records that existed before format 4. Call it from format 4 on.
func Backfill(tx *command.Tx) {
	left := BackfillStep
	for _, t := range countedTables {
		p, _ := progresses.Get(tx, kv.StringKey(t.name))
		if p.done {
			continue
		}
		// Even with nothing left, this finishes an empty table.
		counted, p := t.backfill(tx.Tx, kv.RawKey(p.next), left)
		progresses.Put(tx.Tx, p)
		left -= counted
	}
}

// Backfilled reports whether all records are counted.
func Backfilled(r kv.Reader) bool {
	for _, t := range countedTables {
		if p := progresses.Ref(r, kv.StringKey(t.name)); p == nil || !p.done {
			return false
		}
	}
	return true
}
