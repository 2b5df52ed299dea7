package kv_test

import (
	"errors"
	"fmt"
	"testing"

	"acquired/fsm/core/kv"
)

// counting counts the look-ups of an engine.
type counting struct {
	kv.Engine
	gets *int
}

type countingSnapshot struct {
	kv.Snapshot
	gets *int
}

func (c counting) Snapshot() kv.Snapshot { return countingSnapshot{c.Engine.Snapshot(), c.gets} }

func (s countingSnapshot) Get(key []byte) ([]byte, bool) {
	*s.gets++
	return s.Snapshot.Get(key)
}

// TestFilter: a filtered table finds all that it has, and asks the engine about little else.
func TestFilter(t *testing.T) {
	t.Parallel()
	const count = 20_000
	gets := 0
	engine := counting{kv.NewMemory(), &gets}
	store := open(engine)
	have := number(0) // all ids below it
	put := func() {
		write(store, func(tx *kv.Tx) {
			for range count / 2 {
				stored.records.Insert(tx, record{id: have})
				have++
			}
		})
	}
	absent := number(1 << 30) // others each time, as a store remembers what it looked for
	// look gives how many look-ups of records that are not there ask the engine.
	look := func() int {
		t.Helper()
		tx := store.Begin()
		for id := range have {
			if _, ok := stored.records.Get(tx, id); !ok {
				t.Fatalf("record %d is not found", id)
			}
		}
		gets = 0
		absent += count
		for id := absent; id < absent+count; id++ {
			if _, ok := stored.records.Get(tx, id); ok {
				t.Fatalf("record %d is found", id)
			}
		}
		return gets
	}
	const few = count / 20
	put()
	if asked := look(); asked > few {
		t.Errorf("%d of %d look-ups ask the engine, want %d at most", asked, count, few)
	}

	store.Retire()
	store = open(engine)
	put()
	if asked := look(); asked != count {
		t.Errorf("before the keys are read, %d of %d look-ups ask the engine, want all", asked, count)
	}
	broken := errors.New("broken off")
	if err := store.ReadKeys(func(int) error { return broken }); err != broken {
		t.Errorf("reading the keys gave %v, want the error of proceed", err)
	}
	if asked := look(); asked != count {
		t.Errorf("after the keys were not all read, %d of %d look-ups ask the engine, want all", asked, count)
	}
	if err := store.ReadKeys(func(int) error { return nil }); err != nil {
		t.Error(err)
	}
	put()
	if asked := look(); asked > few {
		t.Errorf("after the keys were read, %d of %d look-ups ask the engine, want %d at most", asked, count, few)
	}
	store.Retire()
	if err := store.ReadKeys(func(int) error { return nil }); err != nil {
		t.Errorf("a store that has ended: %v", err)
	}
}

// TestFilterOfNewest: such a filter always has the newest keys, and does not grow for ever.
func TestFilterOfNewest(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	gets := 0
	store := open(counting{kv.NewMemory(), &gets})
	const newest, each = newestRecords, newestRecords / 4
	for from := number(0); from < 20*newest; from += each {
		write(store, func(tx *kv.Tx) {
			for id := from; id < from+each; id++ {
				storedNotes.records.Insert(tx, record{id: id, name: fmt.Sprint(id)})
				if id >= newest {
					storedNotes.records.Delete(tx, id-newest)
				}
			}
		})
		tx := store.Begin()
		for id := max(newest, from+each) - newest; id < from+each; id++ {
			if _, ok := storedNotes.byName.Find(tx, kv.StringKey(fmt.Sprint(id))); !ok {
				t.Fatalf("after %d records, %d is not found", from+each, id)
			}
		}
		gets = 0
		for id := range each {
			if _, ok := storedNotes.byName.Find(tx, kv.StringKey(fmt.Sprint("none", int(from)+id))); ok {
				t.Fatalf("none%d is found", int(from)+id)
			}
		}
		if gets > each/20 {
			t.Fatalf("after %d records, %d of %d look-ups ask the engine", from+each, gets, each)
		}
	}
}
