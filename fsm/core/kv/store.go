package kv

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/google/btree"

	"acquired/fsm/core/worklimit"
)

// Store holds the tables of some schemas in an engine. It supports one writer and many concurrent
// readers.
type Store struct {
	engine    Engine
	tables    []*table
	slotCount int       // the length of slices that are indexed by table.slot
	filters   []*filter // by slot; nil for most tables
	current   atomic.Pointer[version]
	spare     workspace // buffers for the next transaction
	reads     readCache
	scans     scanCache
	// formatTable is the table that was marked with HoldsFormat, or nil.
	formatTable *table
	// published lists the versions that may still have views, oldest first. rewritten lists the cells that the
	// last transaction changed. pruneCells uses both to drop old revisions.
	published []*version
	rewritten []*cell
	// watchers is set by Watchers.Attach, and may be nil.
	watchers *Watchers
	// open counts the versions whose snapshot is not closed yet.
	open sync.WaitGroup
}

// version is the immutable state after one transaction.
type version struct {
	store    *Store
	number   uint64  // increases with each version
	roots    []*root // by slot
	snapshot Snapshot
	floors   []floor
	hash     Hash
	// refs counts the open views, plus one while this is the current version. The snapshot is closed
	// when it reaches zero.
	refs atomic.Int64
	kept keptValues
}

// stateHashKey is the engine key under which the state hash is stored.
var stateHashKey = []byte("hash\x00")

// Open returns a store for the state in the engine, and loads the resident tables into memory. It panics
// if a newer release wrote the state: if it has a later format, or a table that is not in the schemas.
func Open(engine Engine, schemas ...*Schema) *Store {
	s := &Store{engine: engine}
	for _, schema := range schemas {
		s.tables = append(s.tables, schema.tables...)
	}
	slices.SortFunc(s.tables, compareTables)
	for i, t := range s.tables {
		if i > 0 && t.name == s.tables[i-1].name {
			panic(fmt.Sprintf("state: two tables are named %s", t.name))
		}
		s.slotCount = max(s.slotCount, t.slot+1)
		if t.formatOf != nil {
			s.formatTable = t
		}
	}
	s.refuseLaterFormat()
	v := &version{
		store:    s,
		snapshot: engine.Snapshot(),
		roots:    make([]*root, s.slotCount),
		floors:   newFloors(s.tables),
	}
	for _, t := range s.tables {
		v.roots[t.slot] = newRoot(t)
	}
	s.reads.tables = make([]map[string]*lookupResult, s.slotCount)
	s.markUsedTables(v)
	s.load(v)
	s.makeFilters(v)
	v.hash = readHash(v.snapshot)
	s.publish(v)
	return s
}

// markUsedTables marks the non-empty tables, with one seek for each. It panics at a key of an unknown
// table.
func (s *Store) markUsedTables(v *version) {
	for from := []byte{0}; from != nil; {
		begin := from
		from = nil
		for key := range v.snapshot.Scan(begin, []byte{0xff}, false) {
			if bytes.Equal(key, stateHashKey) {
				continue
			}
			i := slices.IndexFunc(s.tables, func(t *table) bool { return bytes.HasPrefix(key, t.prefix) })
			if i < 0 {
				panic(fmt.Sprintf("state: key %q belongs to no table of this release", key))
			}
			v.roots[s.tables[i].slot].used = true
			from = s.tables[i].end()
			break
		}
	}
}

// load fills the roots of the resident tables, of their indexes, and of all search indexes.
func (s *Store) load(v *version) {
	tx := &Tx{store: s, base: v, roots: v.roots, scans: &s.scans, loading: true}
	for _, t := range s.tables {
		if !t.resident() && len(t.searchIndexes) == 0 {
			continue
		}
		for key, value := range v.snapshot.Scan(t.prefix, t.end(), false) {
			record := t.mustDecode(key, value)
			if t.resident() {
				tx.change(t, string(key), nil, record)
				continue
			}
			for _, index := range t.searchIndexes {
				index.update(tx, string(key), nil, record)
			}
		}
	}
	for _, t := range s.tables { // a second pass, because an index is only complete once its table is loaded
		if t.hash != nil {
			v.roots[t.slot].fillTrie(t)
		}
	}
}

func readHash(snapshot Snapshot) Hash {
	value, ok := snapshot.Get(stateHashKey)
	if !ok {
		return Hash{}
	}
	hash, ok := HashFromBytes(value)
	if !ok {
		panic("state: the state hash is damaged")
	}
	return hash
}

// publish makes v the current version, which new views read.
func (s *Store) publish(v *version) {
	v.refs.Store(1)
	s.open.Add(1)
	s.published = append(s.published, v)
	if old := s.current.Swap(v); old != nil {
		old.release()
	}
}

// acquire takes a reference to the version. It fails if the last one has already been released.
func (v *version) acquire() bool {
	for {
		n := v.refs.Load()
		if n == 0 {
			return false
		}
		if v.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

func (v *version) release() {
	if v.refs.Add(-1) == 0 {
		v.kept.values = nil
		v.snapshot.Close()
		v.store.open.Done()
	}
}

// View returns a view of the current version, or nil if the store is retired. The caller must close it.
// Any goroutine may open and read views, without locks.
func (s *Store) View() *View {
	for {
		v := s.current.Load()
		switch {
		case v == nil:
			return nil
		case v.acquire():
			return &View{v: v}
		}
	}
}

// Retire shuts the store down. It waits until all views are closed, so the caller can then close the
// engine. Begin must not be called afterwards.
func (s *Store) Retire() {
	s.current.Swap(nil).release()
	s.open.Wait()
}

// View is a read-only snapshot of one version of the state.
type View struct {
	v *version
	// work is nil unless the work is counted.
	work *worklimit.Meter
	// reads is nil unless a Watcher records the reads.
	reads *readSet
	// See BeginSession.
	inSession bool
	session   *session
}

// Close releases the view. Call it exactly once, after the last read.
func (v *View) Close() { v.v.release() }

// Hash returns the state hash.
func (v *View) Hash() Hash { return v.v.hash }

func (v *View) value(t *table, key []byte) any {
	if t.isTooNew(v) {
		return nil
	}
	v.reads.noteKey(t, key)
	if t.resident() {
		record := unwrapCell(v, t, v.root(t).get(t, string(key)))
		t.chargeResident(v.work, costResidentRead, record)
		return record
	}
	value, exists := []byte(nil), false
	if v.root(t).used {
		value, exists = v.stored().Get(key)
	}
	t.chargeStored(v.work, value, exists)
	if !exists {
		return nil
	}
	return t.mustDecode(key, value)
}

func (v *View) keyBuffer() []byte { return make([]byte, 0, keyBufferSize) }

func (v *View) root(t *table) *root { return v.v.roots[t.slot] }

func (v *View) rows(t *table, from, to []byte, backward bool) func(func([]byte, any) bool) {
	return v.reads.noteRows(t, from, to, backward, v.unnotedRows(t, from, to, backward))
}

func (v *View) unnotedRows(t *table, from, to []byte, backward bool) func(func([]byte, any) bool) {
	if t.isTooNew(v) {
		return noRows
	}
	if t.resident() {
		return treeRows(v.work, asRowTree(v.root(t).tree), t, v.recordIn, from, to, backward)
	}
	v.work.Charge(costStoredSeek)
	if !v.root(t).used {
		return noRows
	}
	return func(yield func([]byte, any) bool) {
		for key, value := range v.v.scannerOf(t, v.stored()).Scan(from, to, backward) {
			chargeStoredRow(v.work, key, value)
			if !yield(key, t.mustDecode(key, value)) {
				return
			}
		}
	}
}

func noRows(func([]byte, any) bool) {}

// treeRows iterates over the rows of a resident table with from <= key < to. Both are full keys. If the
// table uses cells, recordIn selects the version of each record.
func treeRows(
	work *worklimit.Meter, tree *btree.BTreeG[row], t *table, recordIn func(*cell) any, from, to []byte, backward bool,
) func(func([]byte, any) bool) {
	work.Charge(costResidentSeek)
	if tree.Len() == 0 { // a fast path: every entry scans the deadline queues, and most are empty
		return noRows
	}
	low := newRow(string(from[len(t.prefix):]), nil)
	toEnd := bytes.Equal(to, t.end())
	high := row{}
	if !toEnd {
		high = newRow(string(to[len(t.prefix):]), nil)
	}
	return func(yield func([]byte, any) bool) {
		full := slices.Clone(t.prefix)
		visit := func(r row) bool {
			full = append(full[:len(t.prefix)], r.key...)
			record := r.value
			if t.cells {
				record = recordIn(r.value.(*cell))
			}
			t.chargeResident(work, costResidentRow, record)
			return yield(full, record)
		}
		visitBackward := func(r row) bool {
			switch {
			case r.key < low.key:
				return false
			case !toEnd && r.key >= high.key:
				return true
			}
			return visit(r)
		}
		switch {
		case !backward && toEnd:
			tree.AscendGreaterOrEqual(low, visit)
		case !backward:
			tree.AscendRange(low, high, visit)
		case toEnd:
			tree.Descend(visitBackward)
		default:
			tree.DescendLessOrEqual(high, visitBackward)
		}
	}
}

// Verify detects corruption by recomputing the state hash from all records, and comparing it with the
// hash that was maintained incrementally. If proceed is not nil, it is called with the size of each
// record, and can throttle the scan or abort it with an error.
func (v *View) Verify(proceed func(bytes int) error) error {
	var sum Hash
	var hashInput []byte
	for _, t := range v.v.store.tables {
		if !t.inStateHash() {
			continue
		}
		for key, value := range v.v.snapshot.Scan(t.prefix, t.end(), false) {
			if proceed != nil {
				if err := proceed(len(key) + len(value)); err != nil {
					return err
				}
			}
			hashInput = append(appendHashedKey(hashInput[:0], key), value...)
			sum = sum.plus(hashRecord(hashInput))
		}
	}
	if sum != v.v.hash {
		return &DamageError{Sum: sum, Hash: v.v.hash}
	}
	return nil
}

// DamageError reports that the stored records do not match the state hash.
type DamageError struct {
	Sum, Hash Hash
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("the records sum to %s, the state hash is %s", e.Sum, e.Hash)
}
