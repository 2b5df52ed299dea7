package kv_test

import (
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"

	"acquired/fsm/core/kv"
)

// watchedStore is a store whose watchers are dispatched after each write.
type watchedStore struct {
	*kv.Store
	watchers *kv.Watchers
}

func newWatchedStore() *watchedStore {
	s := &watchedStore{Store: open(kv.NewMemory()), watchers: kv.NewWatchers()}
	s.watchers.Attach(s.Store)
	s.watchers.Dispatch()
	return s
}

func (s *watchedStore) put(in *shelf, ids ...number) {
	write(s.Store, func(tx *kv.Tx) {
		for _, id := range ids {
			old, _ := in.records.Get(tx, id)
			in.records.Put(tx, record{id: id, name: fmt.Sprint(id), value: old.value + 1})
		}
	})
	s.watchers.Dispatch()
}

// watchedQuery remembers the last answer of a query, and whether it was woken since.
type watchedQuery struct {
	store   *watchedStore
	watcher *kv.Watcher
	ask     func(*kv.View) string
	answer  string
	woken   bool
}

func (s *watchedStore) watch(ask func(*kv.View) string) *watchedQuery {
	q := &watchedQuery{store: s, ask: ask}
	q.watcher = s.watchers.Add(func() { q.woken = true })
	q.run()
	return q
}

func (q *watchedQuery) run() {
	q.woken = false
	view := q.store.View()
	defer view.Close()
	q.watcher.Record(view)
	q.answer = q.ask(view.CountingWork())
	q.watcher.Watch()
}

func firstRecords(records iter.Seq[record], count int) string {
	var found []record
	for r := range records {
		found = append(found, r)
		if len(found) == count {
			break
		}
	}
	return fmt.Sprint(found)
}

// randomRead returns one of the ways to read a table.
func randomRead(random *rand.Rand, s *shelf) (name string, read func(kv.Reader) string) {
	id, count := number(random.IntN(24)), 1+random.IntN(4)
	term, text := tag(random.IntN(tags)), kv.StringKey(fmt.Sprint(id))
	reads := []func(kv.Reader) string{
		func(r kv.Reader) string { return fmt.Sprint(s.records.Get(r, id)) },
		func(r kv.Reader) string { return fmt.Sprint(s.byName.Find(r, text)) },
		func(r kv.Reader) string { return firstRecords(s.records.From(r, id), count) },
		func(r kv.Reader) string { return firstRecords(s.records.Before(r, id), count) },
		func(r kv.Reader) string { return firstRecords(s.records.Between(r, id, id+4), count) },
		func(r kv.Reader) string { return firstRecords(s.byTag.Scan(r, term, id, count%2 == 0), count) },
		func(r kv.Reader) string { return fmt.Sprint(s.records.Empty(r)) },
	}
	i := random.IntN(len(reads))
	return fmt.Sprintf("read %d of %s at %d", i, s.records.Untyped().Name(), id), reads[i]
}

func TestWatcherIsWokenWheneverItsAnswerChanges(t *testing.T) {
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := newWatchedStore()
		var names []string
		var queries []*watchedQuery
		for i := range 200 {
			name, read := randomRead(random, shelves[random.IntN(len(shelves))])
			ask := func(v *kv.View) string { return read(v) }
			if i%2 == 0 {
				ask = func(v *kv.View) string { return read(v.Overlay()) }
			}
			names, queries = append(names, name), append(queries, s.watch(ask))
		}
		for step := range 400 {
			in, id := shelves[random.IntN(len(shelves))], number(random.IntN(24))
			write(s.Store, func(tx *kv.Tx) {
				if random.IntN(3) == 0 {
					in.records.Delete(tx, id)
				} else {
					in.records.Put(tx, record{id: id, name: fmt.Sprint(id), tags: uint8(random.IntN(4) * 65), value: int64(step)})
				}
			})
			s.watchers.Dispatch()
			for i, q := range queries {
				if q.woken {
					q.run()
				}
				view := s.View()
				if want := q.ask(view); q.answer != want {
					t.Fatalf("seed %d, step %d, %s: got %s, want %s", seed, step, names[i], q.answer, want)
				}
				view.Close()
			}
		}
	}
}

func TestWhichWritesWakeAWatcher(t *testing.T) {
	for _, test := range []struct {
		name          string
		read          func(*kv.View, *shelf)
		wakes, passes []number
	}{
		{"a key", func(v *kv.View, s *shelf) { s.records.Get(v, 20) }, []number{20}, []number{10, 19, 21}},
		{"an absent term", func(v *kv.View, s *shelf) { s.byName.Find(v, "2") }, []number{2}, []number{20, 21}},
		{"a scan that stops", func(v *kv.View, s *shelf) { firstRecords(s.records.From(v, 15), 1) }, []number{15, 20}, []number{14, 21, 30}},
		{"a backward scan", func(v *kv.View, s *shelf) { firstRecords(s.records.Before(v, 25), 1) }, []number{20, 24, 29}, []number{19, 30}},
		{"a range, up to the next key", func(v *kv.View, s *shelf) { firstRecords(s.records.Between(v, 11, 13), 9) }, []number{11, 19}, []number{10, 20}},
		{"a cache that a stamp validates", func(v *kv.View, s *shelf) { s.records.Stamp(v) }, []number{1, 99}, nil},
		{"an unwatched key", func(v *kv.View, s *shelf) {
			kv.Unwatched(v, func() { s.records.Get(v, 10) })
			s.records.Get(v, 20)
		}, []number{20}, []number{10}},
		{"too many keys", func(v *kv.View, s *shelf) {
			for id := range number(2000) {
				s.records.Get(v, id)
			}
		}, []number{1, 1999, 5000}, nil},
	} {
		for _, in := range shelves {
			for _, id := range slices.Concat(test.wakes, test.passes) {
				s := newWatchedStore()
				s.put(in, 10, 20, 30)
				q := s.watch(func(v *kv.View) string { test.read(v, in); return "" })
				s.put(in, id)
				if want := slices.Contains(test.wakes, id); q.woken != want {
					t.Errorf("%s of %s: a write of %d wakes it: got %t, want %t", test.name, in.records.Untyped().Name(), id, q.woken, want)
				}
			}
		}
	}
}

func TestWriteDuringARunWakesTheWatcher(t *testing.T) {
	s := newWatchedStore()
	written := number(1)
	q := s.watch(func(v *kv.View) string {
		stored.records.Get(v, 1)
		s.put(stored, written)
		return ""
	})
	if !q.woken {
		t.Error("a write before the key was registered did not wake the watcher")
	}
	if q.run(); !q.woken {
		t.Error("a write during the second run did not wake the watcher")
	}
	written = 2
	if q.run(); q.woken {
		t.Error("a write of another key keeps the watcher running")
	}
}

func TestWatcherIgnoresUndoneWritesAndEnds(t *testing.T) {
	s := newWatchedStore()
	q := s.watch(func(v *kv.View) string { return fmt.Sprint(stored.records.Get(v, 1)) })
	write(s.Store, func(tx *kv.Tx) {
		_ = tx.Step(func() error {
			stored.records.Put(tx, record{id: 1})
			return errors.New("refused")
		})
	})
	if s.watchers.Dispatch(); q.woken {
		t.Error("a write that was rolled back woke the watcher")
	}
	q.watcher.Close()
	s.watchers.OnPending(func() { t.Error("a write is queued although nobody watches its table") })
	if s.put(stored, 1); q.woken {
		t.Error("a closed watcher was woken")
	}
}

func TestAnnouncementWakesOnlyListeners(t *testing.T) {
	s := newWatchedStore()
	readNothing := func(*kv.View) string { return "" }
	listener, other := s.watch(readNothing), s.watch(readNothing)
	listener.watcher.Listen()
	s.watchers.Announce()
	s.watchers.Dispatch()
	if !listener.woken || other.woken {
		t.Errorf("got listener woken %t and other woken %t, want only the listener", listener.woken, other.woken)
	}
	listener.run()
	s.watchers.Dispatch()
	if listener.woken {
		t.Error("one announcement woke the listener twice")
	}
}

func TestClosingAWatcherKeepsOthersOfTheSameKey(t *testing.T) {
	s := newWatchedStore()
	var queries []*watchedQuery
	for range 20 {
		queries = append(queries, s.watch(func(v *kv.View) string { return fmt.Sprint(stored.records.Get(v, 1)) }))
	}
	closingOrder := rand.New(rand.NewPCG(1, 0)).Perm(len(queries))
	for step, closed := range closingOrder {
		queries[closed].watcher.Close()
		s.put(stored, 1)
		for i, q := range queries {
			want := !slices.Contains(closingOrder[:step+1], i)
			if q.woken != want {
				t.Fatalf("after closing %v, watcher %d: got woken %t, want %t", closingOrder[:step+1], i, q.woken, want)
			}
			q.woken = false
		}
	}
}

func TestNewStoreAndHugeEntryWakeEveryWatcher(t *testing.T) {
	s := newWatchedStore()
	q := s.watch(func(v *kv.View) string { return fmt.Sprint(resident.records.Get(v, 70_000)) })
	s.Store = open(kv.NewMemory())
	s.watchers.Attach(s.Store)
	if s.watchers.Dispatch(); !q.woken {
		t.Error("a new store did not wake the watcher")
	}
	q.run()
	ids := make([]number, 70_001)
	for i := range ids {
		ids[i] = number(i)
	}
	if s.put(resident, ids...); !q.woken {
		t.Error("a write beyond the limit of the queue did not wake the watcher")
	}
}

func TestRecordedViewTakesNoKeptValue(t *testing.T) {
	s := newWatchedStore()
	view := s.View()
	defer view.Close()
	view.Keep("page", 1)
	if q := s.watch(func(v *kv.View) string { return fmt.Sprint(v.Take("page")) }); q.answer != "<nil>" {
		t.Errorf("got %s, want no value", q.answer)
	}
}

func TestWatchCountsTheWorkOfEveryMeterOfTheQuery(t *testing.T) {
	s := newWatchedStore()
	watcher := s.watchers.Add(func() {})
	view := s.View()
	defer view.Close()
	watcher.Record(view)
	query := view.CountingWork()
	kv.MeterOf(query).Charge(1)
	kv.MeterOf(query.CountingWork()).Charge(10)
	kv.Unwatched(query, func() { kv.MeterOf(query.CountingWork()).Charge(100) })
	if got := watcher.Watch(); got != 11 {
		t.Errorf("got %d units of work, want 11", got)
	}
}
