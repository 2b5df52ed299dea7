package kv

import (
	"slices"
	"sync/atomic"
)

// A cell identifies a record. The entries of a unique index point to cells.
//
// For a table that uses InCells, the cell also holds the record, in every revision that an open version of the
// state may still read. Updating such a record does not copy the tree or repoint the indexes, and a caller who
// has the cell needs no lookup.
type cell struct {
	key    string // the full key of the record
	newest atomic.Pointer[revision]
}

// revision is a record's value from one version number on. Revisions form a linked list, newest first.
type revision struct {
	since uint64
	value any
	older atomic.Pointer[revision]
}

// newCell returns the cell for a new record. Its first revision has no start version, because older versions
// cannot reach the cell.
func newCell(key string, value any) *cell {
	c := &cell{key: key}
	c.newest.Store(&revision{value: value})
	return c
}

// at returns the record as of the given version number.
func (c *cell) at(number uint64) any {
	rev := c.newest.Load()
	for rev.since > number {
		rev = rev.older.Load()
	}
	return rev.value
}

// set stores the record's value from the given version number on. Numbers must not decrease.
func (c *cell) set(number uint64, value any) {
	newest := c.newest.Load()
	next := &revision{since: number, value: value}
	if newest.since == number {
		newest = newest.older.Load()
	}
	next.older.Store(newest)
	c.newest.Store(next)
}

// prune unlinks the old revisions that none of the versions can read. The versions must be sorted, oldest
// first, and end with the current one.
func (c *cell) prune(versions []*version) {
	newer := c.newest.Load()
	for rev := newer.older.Load(); rev != nil; rev = rev.older.Load() {
		for len(versions) > 0 && versions[len(versions)-1].number >= newer.since {
			versions = versions[:len(versions)-1]
		}
		if len(versions) > 0 && versions[len(versions)-1].number >= rev.since {
			newer = rev
		} else {
			newer.older.Store(rev.older.Load())
		}
	}
}

// pruneCells removes the revisions that no view can read from the cells that the last transaction changed. A
// revision that is still visible stays until its record changes again.
func (s *Store) pruneCells() {
	s.published = slices.DeleteFunc(s.published, func(v *version) bool { return v.refs.Load() == 0 })
	for _, c := range s.rewritten {
		c.prune(s.published)
	}
	clear(s.rewritten)
	s.rewritten = s.rewritten[:0]
}

// InCells makes a resident table hold its records in cells, which speeds up frequent updates. Call it before
// declaring any index of the table.
func (t *Table[K, V]) InCells() *Table[K, V] {
	t.t.useCells()
	return t
}

//go:noinline
func (t *table) useCells() {
	if !t.resident() || t.hash != nil || len(t.indexes) > 0 {
		panic("state: table " + t.name + " cannot be in cells")
	}
	t.cells = true
}

// A Place is a handle to a record of a table that uses InCells. It is valid until the record is deleted.
type Place[V any] struct{ cell *cell }

// Place returns a handle and a pointer to the record with the term. The pointer is nil if there is none. The
// index must be unique, and its table must use InCells.
func (x *Index[I, V]) Place(r Reader, term I) (Place[V], *V) {
	c := x.find(r, term)
	if c == nil {
		return Place[V]{}, nil
	}
	return Place[V]{c}, x.x.recordAt(r, c).(*V)
}

// PutAt is like Put, but skips the lookup. v must have the same key as the record at the place.
func (t *Table[K, V]) PutAt(tx *Tx, at Place[V], v V) {
	t.t.putAt(tx, at.cell, &v)
}

func (t *table) putAt(tx *Tx, at *cell, record any) {
	tx.mustBeOpen(t)
	tx.changeRoot(t)
	held := t.hold(record)
	tx.recordChange(t, at.key, tx.rewrite(at, held), held)
}

// unwrapCell returns the record in held if that is a cell of a table that uses InCells. Otherwise it returns
// held itself.
func unwrapCell(r Reader, t *table, held any) any {
	if c, ok := held.(*cell); ok && t.cells {
		return r.recordIn(c)
	}
	return held
}

func (v *View) recordIn(c *cell) any { return c.at(v.v.number) }

func (tx *Tx) recordIn(c *cell) any { return tx.recordInAt(c, tx.number) }

// recordInAt returns a cell's record as it was while tx.number had the given value. An overlay sees its own
// copy of the cell, or else its base version.
func (tx *Tx) recordInAt(c *cell, number uint64) any {
	if tx.store != nil {
		return c.at(number)
	}
	if own := tx.overlayCells[c]; own != nil {
		return own.at(number)
	}
	return c.at(tx.base.number)
}

// rewrite updates the record in a cell, and returns the old record. An overlay updates a private copy of the
// cell.
func (tx *Tx) rewrite(c *cell, value any) (before any) {
	before = tx.recordIn(c)
	if tx.store != nil {
		c.set(tx.number, value)
		tx.store.rewritten = append(tx.store.rewritten, c)
		return before
	}
	own := tx.overlayCells[c]
	if own == nil {
		own = newCell(c.key, before)
		if tx.overlayCells == nil {
			tx.overlayCells = make(map[*cell]*cell)
		}
		tx.overlayCells[c] = own
	}
	own.set(tx.number, value)
	return before
}
