package kv

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestQueueIsScannedFromItsFirstRecord(t *testing.T) {
	var schema Schema
	layout := func(n *uint64, f Fields) Fields { return f.Uint(n) }
	queue := NewTable(&schema, "test/queue", layout, func(n uint64) Uint64Key { return Uint64Key(n) }, 0).Queue()
	store := Open(NewMemory(), &schema)
	random := rand.New(rand.NewPCG(1, 2))
	model := make(map[uint64]bool)
	compare := func(r Reader, all []uint64) {
		t.Helper()
		from, to := random.Uint64N(2)*random.Uint64N(20), 20+random.Uint64N(30)
		got := slices.Collect(queue.Between(r, Uint64Key(from), Uint64Key(to)))
		want := slices.DeleteFunc(slices.Clone(all), func(n uint64) bool { return n < from || n >= to })
		if !slices.Equal(got, want) {
			t.Fatalf("from %d to %d: got %v, want %v", from, to, got, want)
		}
	}
	for range 2000 {
		old, before := store.View(), slices.Sorted(maps.Keys(model))
		tx := store.Begin()
		if len(before) > 0 && random.IntN(5) < 3 {
			queue.Delete(tx, Uint64Key(before[0]))
			delete(model, before[0])
		} else {
			n := random.Uint64N(40)
			queue.Put(tx, n)
			model[n] = true
		}
		after := slices.Sorted(maps.Keys(model))
		compare(tx, after)
		tx.Commit()
		compare(old, before)
		old.Close()

		view := store.View()
		compare(view, after)
		for first := range queue.All(view) {
			got, want := *view.v.floors[0].key.Load(), Uint64Key(first).AppendKey(queue.t.newKey())
			if !bytes.Equal(got, want) {
				t.Fatalf("the next scan starts at %q, want %q", got, want)
			}
			break
		}
		view.Close()
	}
}
