package kv_test

import (
	"strings"
	"testing"

	"acquired/fsm/core/kv"
)

// TestRecentRecords: a record that transactions read again and again costs one look at the engine,
// until many others were read.
func TestRecentRecords(t *testing.T) {
	t.Parallel()
	gets := 0
	store := open(counting{kv.NewMemory(), &gets})
	const others = 20
	write(store, func(tx *kv.Tx) {
		stored.records.Insert(tx, record{id: others})
		for id := range number(others) {
			stored.records.Insert(tx, record{id: id, name: strings.Repeat("x", 1<<20+int(id))})
		}
	})
	count := func(want int64) {
		write(store, func(tx *kv.Tx) {
			r, _ := stored.records.Get(tx, others)
			if r.value != want {
				t.Fatalf("got %d, want %d", r.value, want)
			}
			r.value++
			stored.records.Put(tx, r)
		})
	}
	gets = 0
	for n := range int64(10) {
		count(n)
	}
	if gets != 1 {
		t.Errorf("ten transactions ask the engine %d times, want once", gets)
	}
	write(store, func(tx *kv.Tx) {
		for id := range number(others) {
			stored.records.Get(tx, id)
		}
	})
	gets = 0
	if count(10); gets != 1 {
		t.Errorf("after %d MiB of other records, a transaction asks the engine %d times, want once", others, gets)
	}
}
