package kv_test

import (
	"slices"
	"testing"

	"acquired/fsm/core/kv"
)

// Nodes with and without a search index apply the same log, so it must change nothing that they compare.
func TestSearchIndexChangesNoHashWorkOrStoredKey(t *testing.T) {
	type outcome struct {
		hash          kv.Hash
		work          int64
		changes, keys int
	}
	for _, kind := range []kv.Kind{0, kv.Resident} {
		var plain, indexed kv.Schema
		write := func(schema *kv.Schema, table *kv.Table[number, record], engine *kv.Memory) (o outcome) {
			tx := kv.Open(engine, schema).Begin()
			tx.CountWork()
			for i, value := range []int64{7, 8, 7, 7, 8} {
				table.Put(tx, record{id: number(i % 4), value: value})
			}
			table.Delete(tx, 3)
			o = outcome{hash: tx.Hash(), work: kv.MeterOf(tx).Used(), changes: tx.CountedChanges(tx.Changes())}
			tx.Commit()
			for range engine.Snapshot().Scan([]byte{0}, []byte{0xff}, false) {
				o.keys++
			}
			return o
		}
		key := func(r record) number { return r.id }
		engine := kv.NewMemory()
		want := write(&plain, kv.NewTable(&plain, "t", (*record).fields, key, kind), engine)
		table := kv.NewTable(&indexed, "t", (*record).fields, key, kind)
		index := kv.NewSearchIndex(&indexed, table, "t_by_value", func(r *record) []uint32 { return []uint32{uint32(r.value)} })
		if got := write(&indexed, table, kv.NewMemory()); got != want {
			t.Errorf("kind %d: got %+v with the index, want %+v", kind, got, want)
		}

		view := kv.Open(engine, &indexed).View() // written without the index
		var ids []number
		for r := range index.Scan(view, 8) {
			ids = append(ids, r.id)
		}
		view.Close()
		if !slices.Equal(ids, []number{0, 1}) {
			t.Errorf("kind %d: got the records %v, want 0 and 1", kind, ids)
		}
	}
}
