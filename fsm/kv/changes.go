package kv

import "iter"

// ChangedSince returns each record of a table that the transaction has changed since tx.Changes
// returned mark: as it was then, and as it is now. Nil is no record. Nobody may modify the records, and
// the table must not be Bookkeeping.
func (t *Table[K, V]) ChangedSince(tx *Tx, mark int) iter.Seq2[*V, *V] {
	return func(yield func(before, after *V) bool) {
		t.t.visitChanges(tx, mark, func(before, after any) bool {
			old, _ := before.(*V)
			current, _ := after.(*V)
			return yield(old, current)
		})
	}
}

func (t *table) visitChanges(tx *Tx, mark int, yield func(before, after any) bool) {
	if tx.roots[t.slot] == tx.base.roots[t.slot] {
		return
	}
	for i := mark; i < len(tx.changes); i++ {
		c := &tx.changes[i]
		if c.table != t || c.previous >= mark {
			continue
		}
		before := unwrapCell(tx, t, c.before)
		after := tx.changes[tx.latest[c.key]].value
		if (before != nil || after != nil) && !yield(before, after) {
			return
		}
	}
}

// MarkAfterLastChange returns the mark that follows the table's last change, or mark itself if the
// table has not changed since.
func (t *Table[K, V]) MarkAfterLastChange(tx *Tx, mark int) int {
	return t.t.markAfterLastChange(tx, mark)
}

//go:noinline
func (t *table) markAfterLastChange(tx *Tx, mark int) int {
	for i := len(tx.changes) - 1; i >= mark; i-- {
		if tx.changes[i].table == t {
			return i + 1
		}
	}
	return mark
}
