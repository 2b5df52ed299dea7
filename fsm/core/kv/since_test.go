package kv_test

import (
	"errors"
	"testing"

	"acquired/fsm/core/kv"
)

// laterTables has a table of each kind that begins with format 6.
type laterTables struct {
	schema  kv.Schema
	format  *kv.Table[number, record]
	tables  []*kv.Table[kv.StringKey, record]
	indexes []*kv.Index[kv.StringKey, record]
}

func newLaterTables() *laterTables {
	l := new(laterTables)
	// Its name sorts last, so it is loaded after the tables that depend on it.
	l.format = kv.NewTable(&l.schema, "z/format", (*record).fields, func(record) number { return 0 }, kv.Resident).
		HoldsFormat(func(r *record) uint32 { return uint32(r.value) }, 9)
	name := func(r record) kv.StringKey { return kv.StringKey(r.name) }
	l.tables = append(l.tables,
		kv.NewTable(&l.schema, "stored", (*record).fields, name, 0).Since(6),
		kv.NewTable(&l.schema, "resident", (*record).fields, name, kv.Resident).Since(6),
		kv.NewHashed(&l.schema, "hashed", (*record).fields, name, 0).Since(6))
	l.indexes = append(l.indexes,
		kv.NewUnique(&l.schema, l.tables[0], "stored_by_name", name),
		kv.NewUnique(&l.schema, l.tables[1], "resident_by_name", name),
		kv.NewHashedUnique(&l.schema, l.tables[2], "hashed_by_name", name))
	return l
}

// wantPresent reads every table, after writing to it if r is a transaction.
func (l *laterTables) wantPresent(t *testing.T, r kv.Reader, want bool) {
	t.Helper()
	for i, table := range l.tables {
		before := kv.MeterOf(r).Used()
		if tx, ok := r.(*kv.Tx); ok {
			table.Put(tx, record{name: "kept"})
			table.Insert(tx, record{name: "deleted"})
			table.Delete(tx, "deleted")
		}
		_, found := table.Get(r, "kept")
		_, indexed := l.indexes[i].Find(r, "kept")
		listed := len(ids(table.All(r))) > 0
		charged := kv.MeterOf(r).Used() > before
		if found != want || indexed != want || listed != want || charged != want {
			t.Errorf("%s: found %t, indexed %t, listed %t, charged %t; want all %t", table.Name(), found, indexed, listed, charged, want)
		}
	}
}

func TestATableBeginsWithItsFormat(t *testing.T) {
	t.Parallel()
	l := newLaterTables()
	engine := kv.NewMemory()
	store := kv.Open(engine, &l.schema)
	write(store, func(tx *kv.Tx) {
		tx.CountWork()
		l.wantPresent(t, tx, false)
		l.format.Put(tx, record{value: 5})
		l.wantPresent(t, tx, false)
		if got := tx.Changes(); got != 1 {
			t.Errorf("got %d changes, want only that of the format", got)
		}
	})
	old := store.View()
	write(store, func(tx *kv.Tx) {
		tx.CountWork()
		_ = tx.Step(func() error {
			l.format.Put(tx, record{value: 6})
			l.wantPresent(t, tx, true)
			return errors.New("roll back the upgrade")
		})
		l.wantPresent(t, tx, false)
		l.format.Put(tx, record{value: 7})
		l.wantPresent(t, tx, true)
	})
	l.wantPresent(t, old.CountingWork(), false)
	l.wantPresent(t, old.CountingWork().Overlay(), false)
	old.Close()
	store.Retire()

	reopened := kv.Open(engine, &l.schema).View()
	defer reopened.Close()
	l.wantPresent(t, reopened.CountingWork(), true)
}
