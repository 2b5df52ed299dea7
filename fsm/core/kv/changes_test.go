package kv_test

import (
	"testing"

	"acquired/fsm/core/kv"
)

func TestDiffersSince(t *testing.T) {
	t.Parallel()
	var schema kv.Schema
	name := func(r record) kv.StringKey { return kv.StringKey(r.name) }
	notes := kv.NewTable(&schema, "notes", (*record).fields, name, kv.Bookkeeping)
	tables := []*kv.Table[kv.StringKey, record]{
		kv.NewTable(&schema, "stored", (*record).fields, name, 0),
		kv.NewTable(&schema, "resident", (*record).fields, name, kv.Resident),
		kv.NewTable(&schema, "cells", (*record).fields, name, kv.Resident).InCells(),
	}
	store := kv.Open(kv.NewMemory(), &schema)
	for _, table := range tables {
		one, two := record{name: "a", value: 1}, record{name: "a", value: 2}
		for _, test := range []struct {
			name string
			do   func(tx *kv.Tx)
			want bool
		}{
			{"insert and delete", func(tx *kv.Tx) { table.Put(tx, one); table.Delete(tx, "a") }, false},
			{"insert", func(tx *kv.Tx) { table.Put(tx, one) }, true},
			{"same value", func(tx *kv.Tx) { table.Put(tx, one) }, false},
			{"there and back", func(tx *kv.Tx) { table.Put(tx, two); table.Put(tx, one) }, false},
			{"delete and insert", func(tx *kv.Tx) { table.Delete(tx, "a"); table.Put(tx, one) }, false},
			{"another value", func(tx *kv.Tx) { table.Put(tx, two) }, true},
			{"delete", func(tx *kv.Tx) { table.Delete(tx, "a") }, true},
			{"bookkeeping", func(tx *kv.Tx) { notes.Put(tx, one) }, false},
		} {
			write(store, func(tx *kv.Tx) {
				table.Put(tx, record{name: test.name})
				mark := tx.Changes()
				test.do(tx)
				if got := tx.DiffersSince(mark); got != test.want {
					t.Errorf("%s, %s: got %t, want %t", table.Name(), test.name, got, test.want)
				}
			})
		}
	}
}
