package kv

import "slices"

// Overlay returns a scratch transaction for trying out changes on the view's version. It cannot be committed:
// Commit panics. Any number of overlays may be open alongside the store's own transaction, each used by one
// goroutine. The view must stay open while the overlay is in use.
func (v *View) Overlay() *Tx {
	base := v.v
	return &Tx{
		view:      v,
		base:      base,
		scans:     new(scanCache),
		roots:     slices.Clone(base.roots),
		workspace: newWorkspace(len(base.roots)),
		work:      v.work,
	}
}

// AsOf returns an overlay of the state as it was when Changes returned mark. The caller must charge for the
// replay of CountedChanges(mark) changes. The overlay's own work is charged to the transaction, which must
// stay open while the overlay is in use.
func (tx *Tx) AsOf(mark int) *Tx {
	earlier := (&View{v: tx.base, reads: tx.readSet()}).Overlay()
	// A new record gets a different cell than in tx, so its index entries must point to the new cell.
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

// CountedChanges returns how many changes before a mark count as work, which those of search indexes do not.
// Derive a cost from it, and never from the mark.
func (tx *Tx) CountedChanges(mark int) (count int) {
	for i := range tx.changes[:mark] {
		if !tx.changes[i].table.uncounted {
			count++
		}
	}
	return count
}

// snapshot returns the snapshot to read. An overlay reads through its view's session.
func (tx *Tx) snapshot() Snapshot {
	if tx.view != nil {
		return tx.view.stored()
	}
	return tx.base.snapshot
}
