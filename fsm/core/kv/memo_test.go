package kv_test

import (
	"math/rand/v2"
	"testing"

	"acquired/fsm/core/kv"
)

// memoizedSum adds up the values from an id on, and counts how often it has to read them.
func memoizedSum(r kv.Reader, from number, reads *int) int64 {
	return kv.Memoize(r, from, func() (sum int64) {
		*reads++
		for one := range stored.records.From(r, from) {
			sum += one.value
		}
		return sum
	})
}

func TestMemoizeChangesNeitherResultsNorWork(t *testing.T) {
	t.Parallel()
	const ids, calls = 50, 500 // more ids than a session remembers
	store := open(kv.NewMemory())
	write(store, func(tx *kv.Tx) {
		for id := range number(ids) {
			stored.records.Insert(tx, record{id: id, name: string(rune('A' + id)), value: int64(id)})
		}
	})
	view := store.View()
	defer view.Close()
	plain, inSession := view.CountingWork(), view.CountingWork()
	defer inSession.BeginSession()()

	random := rand.New(rand.NewPCG(1, 1))
	reads := 0
	for range calls {
		from := number(random.IntN(ids))
		got, want := memoizedSum(inSession, from, &reads), memoizedSum(plain, from, new(int))
		gotWork, wantWork := kv.MeterOf(inSession).Used(), kv.MeterOf(plain).Used()
		if got != want || gotWork != wantWork {
			t.Fatalf("from %d: got %d after %d units of work, want %d after %d", from, got, gotWork, want, wantWork)
		}
	}
	if reads == calls {
		t.Errorf("got %d reads, want fewer", reads)
	}

	before := memoizedSum(inSession, 0, &reads)
	trial := inSession.Overlay()
	stored.records.Delete(trial, 7)
	if got := memoizedSum(trial, 0, &reads); got != before-7 {
		t.Errorf("after a change in an overlay: got %d, want %d", got, before-7)
	}
}
