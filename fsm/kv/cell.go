package kv

import (
	"slices"
	"sync/atomic"
)

// A cell is where a record is. The indexes of its table lead to it.
//
// The cell of a table in cells has the record itself, in each edition that a version of the state
// may still show. So a record that changes changes neither the tree nor the indexes, and who has
// the cell changes it without a search.
type cell struct {
	key    string // the full key of the record
	newest atomic.Pointer[edition]
}

// edition is a record as it is from a version on.
type edition struct {
	from   uint64
	value  any
	before atomic.Pointer[edition]
}

// newCell gives the cell of a record that was not there before: what does not have it does not
// lead to the cell.
func newCell(key string, value any) *cell {
	c := &cell{key: key}
	c.newest.Store(&edition{value: value})
	return c
}

// at gives the record as the version with the number shows it.
func (c *cell) at(number uint64) any {
	e := c.newest.Load()
	for e.from > number {
		e = e.before.Load()
	}
	return e.value
}

// set makes the record what it is from the number on, which is no less than any before.
func (c *cell) set(number uint64, value any) {
	newest, next := c.newest.Load(), &edition{from: number, value: value}
	if newest.from == number {
		newest = newest.before.Load()
	}
	next.before.Store(newest)
	c.newest.Store(next)
}

// forget drops the editions that none of the versions shows. They are in order, and the last is
// the newest there is.
func (c *cell) forget(versions []*version) {
	after := c.newest.Load()
	for e := after.before.Load(); e != nil; e = e.before.Load() {
		for len(versions) > 0 && versions[len(versions)-1].number >= after.from {
			versions = versions[:len(versions)-1]
		}
		if len(versions) > 0 && versions[len(versions)-1].number >= e.from {
			after = e
		} else {
			after.before.Store(e.before.Load())
		}
	}
}

// forget drops from the cells that the last transaction changed what no view can show. What one
// shows now goes when the record has changed again.
func (s *Store) forget() {
	s.published = slices.DeleteFunc(s.published, func(v *version) bool { return v.refs.Load() == 0 })
	for _, c := range s.rewritten {
		c.forget(s.published)
	}
	clear(s.rewritten)
	s.rewritten = s.rewritten[:0]
}

// InCells makes a resident table hold its records in cells: for those that change often. It is
// said before the table has an index.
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

// A Place is where a table in cells has a record. It is good for as long as the record is there.
type Place[V any] struct{ cell *cell }

// Place gives where the record with the term is, and the record as it is held, or nil. It is for
// a unique index of a table in cells.
func (x *Index[I, V]) Place(r Reader, term I) (Place[V], *V) {
	c := x.find(r, term)
	if c == nil {
		return Place[V]{}, nil
	}
	return Place[V]{c}, r.recordIn(c).(*V)
}

// PutAt is Put of a record with the key of the one that is there.
func (t *Table[K, V]) PutAt(tx *Tx, at Place[V], v V) {
	t.t.putAt(tx, at.cell, &v)
}

func (t *table) putAt(tx *Tx, at *cell, record any) {
	tx.mustBeOpen(t)
	tx.changeRoot(t)
	held := t.hold(record)
	tx.recordChange(t, at.key, tx.rewrite(at, held), held)
}

// unwrapCell gives the record that a table in memory holds, if it holds that in a cell.
func unwrapCell(r Reader, t *table, held any) any {
	if c, ok := held.(*cell); ok && t.cells {
		return r.recordIn(c)
	}
	return held
}

func (v *View) recordIn(c *cell) any { return c.at(v.v.number) }

func (tx *Tx) recordIn(c *cell) any { return tx.recordInAt(c, tx.number) }

// recordInAt gives the record as it was in the transaction before the number went on.
func (tx *Tx) recordInAt(c *cell, number uint64) any {
	if tx.store != nil {
		return c.at(number)
	}
	if own := tx.overlayCells[c]; own != nil {
		return own.at(number)
	}
	return c.at(tx.base.number)
}

// rewrite changes a record in its cell, and gives what it was.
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
