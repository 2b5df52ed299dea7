package kv

import "iter"

// ChangedSince returns each record of a table that the transaction has changed since tx.Changes
// returned mark: as it was then, and as it is now. Nil is no record. Nobody may modify the records, and
// the table must not be Bookkeeping.
func (t *Table[K, V]) ChangedSince(tx *Tx, mark int) iter.Seq2[*V, *V] {
	return func(yield func(before, after *V) bool) {
		if tx.roots[t.t.slot] == tx.base.roots[t.t.slot] {
			return
		}
		for i := mark; i < len(tx.changes); i++ {
			c := &tx.changes[i]
			if c.table != t.t || c.previous >= mark {
				continue
			}
			before, _ := seen(tx, t.t, c.before).(*V)
			after, _ := tx.changes[tx.latest[c.key]].value.(*V)
			if (before != nil || after != nil) && !yield(before, after) {
				return
			}
		}
	}
}

// MarkAfterLastChange returns the mark that follows the table's last change, or mark itself if the
// table has not changed since.
func (t *Table[K, V]) MarkAfterLastChange(tx *Tx, mark int) int {
	for i := len(tx.changes) - 1; i >= mark; i-- {
		if tx.changes[i].table == t.t {
			return i + 1
		}
	}
	return mark
}
