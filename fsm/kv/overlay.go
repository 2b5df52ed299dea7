package kv

import "slices"

// Overlay gives a transaction that tries changes out on the version of the view.
// It is never committed: Commit panics. It is no transaction of the store, which
// goes on beside it, and any number of them may be open; one goroutine uses each.
// The view must stay open for as long.
func (v *View) Overlay() *Tx {
	base := v.v
	return &Tx{view: v, base: base, scans: new(scans), roots: slices.Clone(base.roots), workspace: newWorkspace(len(base.roots)), work: v.work}
}

// AsOf returns an overlay of the state as it was when Changes returned mark. It repeats that many changes, for which the
// caller must charge. The overlay's own work counts as that of the transaction, which must stay open for as long.
func (tx *Tx) AsOf(mark int) *Tx {
	earlier := (&View{v: tx.base}).Overlay()
	// A new record gets another cell than it has in tx, and its indexes must lead to that one.
	cells := make(map[string]any)
	for i, c := range tx.changes[:mark] {
		if indexed, ok := c.value.(*cell); ok && cells[indexed.key] != nil {
			c.value = cells[indexed.key]
		}
		earlier.setRoot(c.table, c.key, c.value)
		if c.table.cells {
			cells[c.key] = earlier.root(c.table).get(c.table, c.key)
		}
		earlier.changes = append(earlier.changes, change{table: c.table, key: c.key, value: c.value, size: c.size, previous: -1})
		if earlier.isLinked(c.table) {
			earlier.link(i)
		}
	}
	earlier.work = tx.work
	return earlier
}

// snapshot lets an overlay read through the session of its view.
func (tx *Tx) snapshot() Snapshot {
	if tx.view != nil {
		return tx.view.stored()
	}
	return tx.base.snapshot
}
