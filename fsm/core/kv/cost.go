package kv

import "acquired/fsm/core/worklimit"

// The costs of reads and writes, in the units of package worklimit. They determine which commands are refused, so
// they can only change with a new format.
//
// A cost may depend on the kind of table, on the record, and on the transaction's changes. It must not depend
// on root.used, a filter or a cache, which differ between nodes.
const (
	costHashedRead   = 1
	costResidentRead = 3
	// costChangedRead is for a stored record that the transaction has changed, and has in memory.
	costChangedRead = 2
	costStoredRead  = 20
	// costFilteredMiss is for a missing key in a table that has a filter.
	costFilteredMiss = 4

	costResidentSeek = 8
	costResidentRow  = 1
	costStoredSeek   = 40
	costStoredRow    = 5

	// costRewrite is for a key that the transaction has changed before: only the last change is stored.
	costRewrite    = 6
	costIndexWrite = 12
	costWrite      = 24
	// costHashedWrite is added for a hashed table, where a write copies a path of the trie.
	costHashedWrite = 60
	// costTreeCopy is for the first scan of a resident table after the transaction has changed it: the
	// next change copies a path of its tree.
	costTreeCopy = 30

	bytesPerReadUnit  = 32
	bytesPerWriteUnit = 16
)

// MeterOf returns the meter that counts the work of a reader, or nil.
func MeterOf(r Reader) *worklimit.Meter { return r.meter() }

func (tx *Tx) meter() *worklimit.Meter  { return tx.work }
func (v *View) meter() *worklimit.Meter { return v.work }

// CountWork makes the transaction count its work from now on.
func (tx *Tx) CountWork() {
	if tx.work == nil {
		tx.work = worklimit.NewMeter()
	}
}

// CountingWork returns a view of the same version that counts its work, and that of its overlays. Only one
// goroutine may use the result, and it must not be closed.
func (v *View) CountingWork() *View {
	counted := &View{v: v.v, work: worklimit.NewMeter(), reads: v.reads}
	if v.reads != nil && !v.reads.isPaused {
		v.reads.meters = append(v.reads.meters, counted.work)
	}
	return counted
}

// Within runs do, and reports whether it finished within a limit of work. If not, do was interrupted
// and its changes are undone. A transaction that does not count its work has no limit.
func (tx *Tx) Within(limit int64, do func()) (finished bool) {
	mark := len(tx.changes)
	finished = tx.work.Within(limit, do)
	if !finished {
		tx.undo(mark)
	}
	return finished
}

// Weighed adds weight(record), in units of package worklimit, to the cost of reading a resident record. Use it for
// records with long lists: reading one copies no bytes, but the reader then iterates over the list.
//
//go:noinline
func (t *Table[K, V]) Weighed(weight func(*V) int) *Table[K, V] {
	t.t.weight = func(record any) int { return weight(record.(*V)) }
	return t
}

// chargeResident charges for reading a record of a resident table, which is nil if there is none.
func (t *table) chargeResident(m *worklimit.Meter, cost int, record any) {
	if m != nil && record != nil && t.weight != nil {
		cost += t.weight(record)
	}
	m.Charge(cost)
}

// chargeStored charges for looking a key up in the engine.
func (t *table) chargeStored(m *worklimit.Meter, value []byte, exists bool) {
	if !exists && t.filtered {
		m.Charge(costFilteredMiss)
		return
	}
	m.Charge(costStoredRead + len(value)/bytesPerReadUnit)
}

func chargeStoredRow(m *worklimit.Meter, key, value []byte) {
	m.Charge(costStoredRow + (len(key)+len(value))/bytesPerReadUnit)
}

// chargeWrite charges for the newest change. That change is already recorded, so it can be undone if the charge
// exceeds the limit.
func (tx *Tx) chargeWrite() {
	c := &tx.changes[len(tx.changes)-1]
	if c.value != nil && !c.table.isIndex {
		tx.measured = c.table.append(tx.measured[:0], c.value)
		c.size = int32(len(tx.measured))
	}
	cost := costWrite
	switch {
	case c.table.isIndex:
		cost = costIndexWrite
	case c.previous >= 0:
		cost = costRewrite
	}
	if c.table.hash != nil {
		cost += costHashedWrite
	}
	if c.table.weight != nil && c.before != nil { // the indexes also iterate over the old record
		cost += c.table.weight(unwrapCell(tx, c.table, c.before))
	}
	tx.work.Charge(cost + (len(c.key)+int(c.size))/bytesPerWriteUnit)
}
