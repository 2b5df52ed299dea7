package kv

import (
	"bytes"
	"slices"

	"github.com/google/btree"

	"acquired/fsm/core/worklimit"
)

// Tx builds the next version of a store. It is not safe for concurrent use, and a store has at most one
// open Tx, apart from overlays (see View.Overlay).
type Tx struct {
	store *Store // nil for an overlay
	view  *View  // only for an overlay
	base  *version
	// number is the number of the version being built.
	number uint64
	// overlayCells maps the store's cells to an overlay's private copies.
	overlayCells map[*cell]*cell
	// roots are shared with base and copied on write, because most entries change only a dozen of
	// several hundred tables. changed lists the tables whose roots have been copied.
	roots   []*root
	changed []*table
	// changedKeys holds the changed keys of a stored table in sorted order, including those of undone
	// changes. It is built when the table is first scanned.
	changedKeys map[*table]keyTree
	// frozenTrees caches the results of frozenTree.
	frozenTrees map[*table]root
	// scans caches range scans of base. An overlay has its own cache, and other transactions use the
	// store's.
	scans *scanCache
	// historyFormat is set by SetHistoryFormat.
	historyFormat uint32
	// cause is set by SetCause. saved is the number of changes that the history has already processed.
	cause *Cause
	saved int
	workspace
	// loading is set while Open reads records from the engine, which must not be written back.
	loading bool
	// sealed is set once hash has been computed.
	sealed bool
	hash   Hash
	// work is nil unless the work is counted.
	work *worklimit.Meter
}

// change is one write of a transaction, with enough information to undo it.
type change struct {
	table *table
	key   string // with prefix
	// before and value point to the old and new record. before is nil for an insert, and value for a
	// delete.
	before, value any
	// previous is the position in Tx.changes of the preceding change to this key, or -1.
	previous int
	// superseded is set if the transaction has changed the key again.
	superseded bool
	// size is the length of the encoded value. It is only set if work is counted.
	size int32
	// cause is nil for the command itself.
	cause *Cause
}

// Begin starts a transaction. A transaction that has changed anything must be committed.
func (s *Store) Begin() *Tx {
	base := s.current.Load()
	tx := &Tx{
		store:     s,
		base:      base,
		number:    base.number + 1,
		scans:     &s.scans,
		roots:     slices.Clone(base.roots),
		changed:   make([]*table, 0, 16),
		workspace: s.spare,
	}
	s.spare = workspace{}
	s.pruneCells()
	if tx.latest == nil {
		tx.workspace = newWorkspace(s.slotCount)
	}
	return tx
}

// Step runs do like a savepoint: if do returns an error, Step rolls back its changes and returns that
// error.
func (tx *Tx) Step(do func() error) error {
	mark := len(tx.changes)
	err := do()
	if err != nil {
		tx.undo(mark)
	}
	return err
}

// Changes returns how many writes the transaction has made and not undone.
func (tx *Tx) Changes() int { return len(tx.changes) }

// undo rolls back all but the first mark changes, newest first.
func (tx *Tx) undo(mark int) {
	for i := len(tx.changes) - 1; i >= mark; i-- {
		c := &tx.changes[i]
		tx.setRoot(c.table, c.key, c.before)
		if c.previous < 0 {
			delete(tx.latest, c.key)
			continue
		}
		tx.latest[c.key] = c.previous
		tx.changes[c.previous].superseded = false
	}
	clear(tx.changes[mark:])
	tx.changes = tx.changes[:mark]
	tx.saved = min(tx.saved, mark) // the history of these changes was undone with them
}

// change sets the record at a key, or deletes it if value is nil. For a resident table it ignores
// before, and finds the old record in memory.
func (tx *Tx) change(t *table, key string, before, value any) {
	tx.mustBeOpen(t)
	replaced := tx.setRoot(t, key, value)
	if t.resident() {
		before = replaced
	}
	tx.recordChange(t, key, before, value)
}

func (tx *Tx) mustBeOpen(t *table) {
	if tx.sealed && t.inStateHash() {
		panic("state: a change after the hash was made: " + t.name)
	}
}

// recordChange logs a change for commit or rollback, and charges for it. It then updates the table's
// indexes and runs its triggers.
func (tx *Tx) recordChange(t *table, key string, before, value any) {
	if !tx.loading {
		if keys := tx.changedKeys[t]; keys != nil {
			asKeyTree(keys).ReplaceOrInsert(key)
		}
		tx.changes = append(growIfFull(tx.changes), change{table: t, key: key, before: before, value: value, previous: -1, cause: tx.cause})
		if tx.isLinked(t) {
			tx.link(len(tx.changes) - 1)
		}
		if tx.work != nil && !t.uncounted {
			tx.chargeWrite()
		}
	}
	before = unwrapCell(tx, t, before)
	for _, index := range t.indexes {
		index.update(tx, key, before, value)
	}
	for _, index := range t.searchIndexes {
		index.update(tx, key, before, value)
	}
	tx.runTriggers(t, key, before, value)
}

// link records change i as the latest change of its key, so that reads find it.
func (tx *Tx) link(i int) {
	c := &tx.changes[i]
	if previous, ok := tx.latest[c.key]; ok {
		c.previous = previous
		tx.changes[previous].superseded = true
	}
	tx.latest[c.key] = i
}

// isLinked reports whether tx.latest tracks a table's changes. For stored bookkeeping tables, such as
// indexes and the audit log, tracking starts on demand, because most entries only append to them.
func (tx *Tx) isLinked(t *table) bool { return t.kind != Bookkeeping || tx.linked[t.slot] }

// startLinking adds a table's changes to tx.latest. Call it before reading or deleting from the table.
func (tx *Tx) startLinking(t *table) {
	if tx.isLinked(t) {
		return
	}
	tx.linked[t.slot] = true
	if tx.root(t).stamp == tx.base.roots[t.slot].stamp {
		return // the table has no changes yet
	}
	for i := range tx.changes {
		if tx.changes[i].table == t {
			tx.link(i)
		}
	}
}

// setRoot applies a write to the in-memory part of a table, and returns the value that it replaced
// there. When it deletes a record that is held in a cell, it returns the cell, so that undo can put the
// same cell back.
func (tx *Tx) setRoot(t *table, key string, value any) (before any) {
	root := tx.changeRoot(t)
	if !t.resident() {
		return nil
	}
	_, isUndo := value.(*cell)
	if t.cells && value != nil && !isUndo {
		if c, ok := root.get(t, key).(*cell); ok {
			return tx.rewrite(c, value)
		}
		value = newCell(key, value)
	}
	if !tx.loading && !tx.ownsTree(t) {
		// Clone modifies its receiver, which overlays may be cloning concurrently, so call it on a copy.
		shared := *asRowTree(root.tree)
		root.tree = shared.Clone()
	}
	return root.set(t, newRow(key[len(t.prefix):], value), tx.base.roots[t.slot], tx.loading)
}

// changeRoot returns the transaction's own copy of a table's root, with a new stamp. While a store is
// loading it has no readers, so no copy is needed.
func (tx *Tx) changeRoot(t *table) *root {
	r := tx.roots[t.slot]
	if r == tx.base.roots[t.slot] && !tx.loading {
		r = new(*r)
		tx.roots[t.slot] = r
		tx.changed = append(tx.changed, t)
	}
	r.stamp = newStamp()
	r.used = true
	return r
}

// ownsTree reports whether the transaction has its own copy of a resident table's tree.
func (tx *Tx) ownsTree(t *table) bool {
	return asRowTree(tx.roots[t.slot].tree) != asRowTree(tx.base.roots[t.slot].tree)
}

// keyBuffer implements Reader. A transaction builds one key at a time.
func (tx *Tx) keyBuffer() []byte {
	if tx.scratch == nil {
		tx.scratch = make([]byte, 0, 4*keyBufferSize)
	}
	return tx.scratch[:0]
}

func (tx *Tx) root(t *table) *root { return tx.roots[t.slot] }

func (tx *Tx) value(t *table, key []byte) any {
	if t.isTooNew(tx) {
		return nil
	}
	tx.readSet().noteKey(t, key)
	if t.resident() {
		record := unwrapCell(tx, t, tx.root(t).get(t, string(key)))
		t.chargeResident(tx.work, costResidentRead, record)
		return record
	}
	tx.startLinking(t)
	if i, ok := tx.latest[string(key)]; ok {
		tx.work.Charge(costChangedRead + int(tx.changes[i].size)/bytesPerReadUnit)
		return tx.changes[i].value
	}
	value, exists := tx.readStored(t, key)
	t.chargeStored(tx.work, value, exists)
	if !exists {
		return nil
	}
	return t.mustDecode(key, value)
}

// readStored returns the encoded record at a key in the base version. It avoids the engine where it can.
func (tx *Tx) readStored(t *table, key []byte) (value []byte, exists bool) {
	switch {
	case !tx.root(t).used:
		return nil, false
	case tx.store == nil:
		return tx.snapshot().Get(key)
	case t.filtered && tx.store.filters[t.slot].lacks(key):
		return nil, false
	}
	return tx.store.reads.get(tx.base.snapshot, t, key)
}

func (tx *Tx) rows(t *table, from, to []byte, backward bool) func(func([]byte, any) bool) {
	return tx.readSet().noteRows(t, from, to, backward, tx.unnotedRows(t, from, to, backward))
}

func (tx *Tx) unnotedRows(t *table, from, to []byte, backward bool) func(func([]byte, any) bool) {
	if t.isTooNew(tx) {
		return noRows
	}
	if t.resident() {
		tree := tx.root(t).tree
		if tx.loading || tx.ownsTree(t) {
			tree = tx.frozenTree(t)
		}
		number := tx.number
		tx.number++ // later writes get a higher number, which hides them from this scan
		return treeRows(tx.work, asRowTree(tree), t, func(c *cell) any { return tx.recordInAt(c, number) }, from, to, backward)
	}
	tx.startLinking(t) // even if the table is empty, because linking affects the cost of later writes
	tx.work.Charge(costStoredSeek)
	if !tx.root(t).used {
		return noRows
	}
	return tx.mergedRows(t, from, to, backward)
}

// frozenTree returns a clone of a resident table's tree, because a tree must not change while it is
// scanned. One clone serves all scans until the next change.
func (tx *Tx) frozenTree(t *table) rowTree {
	r := tx.root(t)
	if frozen := tx.frozenTrees[t]; frozen.stamp == r.stamp {
		return frozen.tree
	}
	tx.work.Charge(costTreeCopy)
	if tx.frozenTrees == nil {
		tx.frozenTrees = make(map[*table]root)
	}
	tx.frozenTrees[t] = root{tree: asRowTree(r.tree).Clone(), stamp: r.stamp}
	return tx.frozenTrees[t].tree
}

// mergedRows iterates over a stored table's rows, merged with the transaction's changes so far. Writes
// made during the iteration are not visible to it.
func (tx *Tx) mergedRows(t *table, from, to []byte, backward bool) func(func([]byte, any) bool) {
	changes := changeCursor{
		tx:             tx,
		visibleChanges: len(tx.changes),
		keys:           asKeyTree(tx.changedKeysOf(t)),
		from:           string(from),
		to:             string(to),
		backward:       backward,
	}
	precedes := func(a string, b []byte) bool { return (!backward && a < string(b)) || (backward && a > string(b)) }
	return func(yield func([]byte, any) bool) {
		changed := changes
		emit := func() bool {
			c := changed.next[0]
			changed.next = changed.next[1:]
			tx.work.Charge(costStoredRow + int(c.size)/bytesPerReadUnit)
			return c.value == nil || yield([]byte(c.key), c.value)
		}
		stored := scanRange{changes.from, changes.to, backward}
		for key, value := range tx.scans.scan(tx.base.scannerOf(t, tx.snapshot()), t, stored) {
			for changed.hasNext() && precedes(changed.next[0].key, key) {
				if !emit() {
					return
				}
			}
			if changed.hasNext() && changed.next[0].key == string(key) {
				if !emit() {
					return
				}
				continue
			}
			chargeStoredRow(tx.work, key, value)
			if !yield(key, t.mustDecode(key, value)) {
				return
			}
		}
		for changed.hasNext() {
			if !emit() {
				return
			}
		}
	}
}

// changeCursor yields the latest change of each key in a range, in key order. It fetches them in growing
// batches, because most scans stop early, even if many keys have changed.
type changeCursor struct {
	tx *Tx
	// visibleChanges is the number of changes when the scan began. Later ones are ignored.
	visibleChanges int
	keys           *btree.BTreeG[string]
	from, to       string
	backward       bool
	next           []change
	// keysVisited determines the size of the next batch. exhausted is set after the last batch.
	keysVisited int
	exhausted   bool
}

// hasNext refills next if it is empty, and reports whether a change is available.
func (c *changeCursor) hasNext() bool {
	for len(c.next) == 0 && !c.exhausted {
		c.fetchBatch()
	}
	return len(c.next) > 0
}

func (c *changeCursor) fetchBatch() {
	batchSize := 4 + 4*c.keysVisited
	visited := 0
	c.exhausted = true
	c.keys.AscendRange(c.from, c.to, func(key string) bool {
		if visited == batchSize && !c.backward {
			c.from, c.exhausted = key, false
			return false
		}
		visited++
		if i := c.tx.changeBefore(c.visibleChanges, key); i >= 0 {
			c.next = append(c.next, c.tx.changes[i])
		}
		return true
	})
	c.keysVisited += visited
	if c.backward {
		// A backward scan fetches the whole range at once, and pays for it even if it stops early.
		c.tx.work.Charge(len(c.next))
		slices.Reverse(c.next)
	}
}

// changeBefore returns the position of a key's latest change among the first count changes, or -1.
func (tx *Tx) changeBefore(count int, key string) int {
	i, ok := tx.latest[key]
	if !ok {
		return -1
	}
	for i >= count {
		i = tx.changes[i].previous
	}
	return i
}

func (tx *Tx) changedKeysOf(t *table) keyTree {
	if keys := tx.changedKeys[t]; keys != nil {
		return keys
	}
	keys := btree.NewOrderedG[string](treeDegree)
	for i := range tx.changes {
		if c := &tx.changes[i]; c.table == t {
			keys.ReplaceOrInsert(c.key)
		}
	}
	if tx.changedKeys == nil {
		tx.changedKeys = make(map[*table]keyTree)
	}
	tx.changedKeys[t] = keys
	return keys
}

// Hash returns the hash that the state will have after Commit. After this call, only bookkeeping tables
// may be changed.
func (tx *Tx) Hash() Hash {
	if !tx.sealed {
		tx.hash = tx.base.hash
		tx.seal(true)
		tx.sealed = true
	}
	return tx.hash
}

// Commit writes the changes to the engine in one batch, and publishes the new version. The transaction
// must not be used afterwards.
func (tx *Tx) Commit() {
	if tx.store == nil {
		panic("state: an overlay is never committed")
	}
	hash := tx.Hash()
	tx.seal(false)
	store := tx.store
	floors := tx.base.floorsAfter(tx.writesOf)
	slices.SortFunc(tx.changed, compareTables)
	total := 1 // one extra write for the state hash
	for _, t := range tx.changed {
		total += len(tx.writesOf[t.slot])
	}
	tx.writes = slices.Grow(tx.writes, total)
	for _, t := range tx.changed {
		writes := tx.writesOf[t.slot] // often sorted already, because many keys come from a counter
		if len(writes) > 1 {
			slices.SortFunc(writes, func(a, b Write) int { return bytes.Compare(a.Key, b.Key) })
			// Remove duplicates, because a record may have the same index term twice.
			writes = slices.CompactFunc(writes, func(a, b Write) bool { return bytes.Equal(a.Key, b.Key) })
		}
		store.reads.write(t, writes)
		store.scans.invalidate(t)
		tx.writes = append(tx.writes, writes...)
		clear(tx.writesOf[t.slot])
		tx.writesOf[t.slot] = writes[:0]
	}
	if hash != tx.base.hash {
		tx.writes = append(tx.writes, Write{Key: stateHashKey, Value: hash.Bytes()})
	}
	store.engine.Commit(tx.writes)
	store.publish(&version{store: store, number: tx.number, roots: tx.roots, snapshot: store.engine.Snapshot(), floors: floors, hash: hash})
	store.watchers.noteWrites(tx.changes) // after publish, so that a woken query sees them
	store.spare.recycle(&tx.workspace)
}

// seal turns the final change of each key into a write for the engine. It handles either the tables in
// the state hash, and updates the hash, or the bookkeeping tables.
func (tx *Tx) seal(inStateHash bool) {
	for i := range tx.changes {
		c := &tx.changes[i]
		if c.table.inStateHash() != inStateHash || c.table.memoryOnly || c.superseded {
			continue
		}
		before := tx.original(c)
		if before == nil && c.value == nil {
			continue
		}
		if inStateHash && before != nil {
			_, hashInput := tx.encode(c, before)
			tx.hash = tx.hash.minus(hashRecord(hashInput))
		}
		write, hashInput := tx.encode(c, c.value)
		tx.writesOf[c.table.slot] = append(growIfFull(tx.writesOf[c.table.slot]), write)
		if inStateHash && c.value != nil {
			tx.hash = tx.hash.plus(hashRecord(hashInput))
		}
		if c.table.filtered && c.value != nil && tx.store != nil {
			tx.store.filters[c.table.slot].written.add(hashString(c.key))
		}
	}
}

// encode returns the write that stores a record, or deletes it if it is nil, and the record's input to the
// state hash.
func (tx *Tx) encode(c *change, record any) (w Write, hashInput []byte) {
	if cap(tx.bytes)-len(tx.bytes) < encodeBufferSize {
		// Earlier writes keep the old buffer, so nothing is copied.
		tx.bytes = make([]byte, 0, 2*cap(tx.bytes)+encodeBufferSize)
	}
	begin := len(tx.bytes)
	tx.bytes = appendHashedKey(tx.bytes, c.key)
	keyStart := len(tx.bytes) - len(c.key)
	valueStart := len(tx.bytes)
	if record != nil {
		tx.bytes = c.table.append(tx.bytes, record)
	}
	end := len(tx.bytes)
	w = Write{Key: tx.bytes[keyStart:valueStart:valueStart], Value: tx.bytes[valueStart:end:end], Delete: record == nil}
	return w, tx.bytes[begin:end]
}

// original returns the record that a change's key had before the transaction, or nil.
func (tx *Tx) original(c *change) any {
	for c.previous >= 0 {
		c = &tx.changes[c.previous]
	}
	return unwrapCell(tx, c.table, c.before)
}

// workspace holds the buffers of a transaction. The store reuses them for the next one, to save
// allocations.
type workspace struct {
	// changes lists all writes in order. latest maps a full key to the position of its latest change.
	changes []change
	latest  map[string]int
	// linked marks, by slot, the tables for which startLinking was called.
	linked []bool
	// writesOf holds each table's writes, by slot. Commit merges them into writes.
	writesOf [][]Write
	writes   []Write
	bytes    []byte // backs the keys and values of the writes
	scratch  []byte // the key that is being built
	measured []byte // the record whose size is being measured
}

// encodeBufferSize is a buffer size that fits most keys together with their records.
const encodeBufferSize = 4 << 10

// growIfFull returns the slice with room for another element. It doubles the capacity: append grows a
// large slice by a quarter, which allocates five times its final size.
func growIfFull[E any](s []E) []E {
	if len(s) < cap(s) {
		return s
	}
	return append(make([]E, 0, 2*len(s)+1), s...)
}

// newWorkspace returns an empty workspace for a store with the given number of table slots.
func newWorkspace(slotCount int) workspace {
	return workspace{latest: make(map[string]int), linked: make([]bool, slotCount), writesOf: make([][]Write, slotCount)}
}

// A workspace that exceeds these sizes is not reused, so that one huge entry does not pin its memory.
const (
	maxSpareChanges = 1 << 17
	maxSpareBytes   = 16 << 20
)

// recycle clears the buffers of a used workspace, and moves them to w.
func (w *workspace) recycle(used *workspace) {
	if cap(used.changes) > maxSpareChanges || cap(used.bytes) > maxSpareBytes {
		return
	}
	clear(used.changes)
	clear(used.latest)
	clear(used.linked)
	clear(used.writes)
	*w = workspace{
		changes: used.changes[:0], latest: used.latest, linked: used.linked, writesOf: used.writesOf, writes: used.writes[:0],
		bytes: used.bytes[:0], scratch: used.scratch[:0], measured: used.measured[:0],
	}
	*used = workspace{}
}
