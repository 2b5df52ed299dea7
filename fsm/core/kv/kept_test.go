package kv_test

import (
	"fmt"
	"testing"

	"acquired/fsm/core/kv"
)

func TestKeptValues(t *testing.T) {
	t.Parallel()
	store := open(kv.NewMemory())
	first, same := store.View(), store.View()
	defer first.Close()
	defer same.Close()
	for i := range 5 {
		first.Keep(fmt.Sprint(i), i)
	}
	write(store, func(tx *kv.Tx) { stored.records.Insert(tx, record{id: 1}) })
	next := store.View()
	defer next.Close()
	want := func(what string, got, want any) {
		if got != want {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	want("in the next version", next.Take("1"), nil)
	want("in the same version", same.Take("1"), 1)
	want("a second time", same.Take("1"), nil)
	want("the oldest of five", same.Take("0"), nil)
}
