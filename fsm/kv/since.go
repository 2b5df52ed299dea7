package kv

// Since declares the first format that has the table. Below it, the table and its indexes are empty, writes
// are skipped, and neither reads nor writes cost work. Existing commands can therefore use a new table
// without a format check, and old logs still replay unchanged. The format stored in the state decides,
// not command.Tx.Format, which still has the old value during an upgrade.
//
// Skipping a write is only right for derived data. A request to store something in the table must still be
// refused below the format. Call Since in the table's declaration, and never add it to a released table.
func (t *Table[K, V]) Since(format uint32) *Table[K, V] {
	t.t.since = format
	return t
}

// HoldsFormat marks the resident table whose only record has the state's format, for Since.
//
//go:noinline
func (t *Table[K, V]) HoldsFormat(format func(*V) uint32) *Table[K, V] {
	t.t.formatOf = func(record any) uint32 { return format(record.(*V)) }
	return t
}

// isTooNew reports whether the reader's format does not have the table yet.
func (t *table) isTooNew(r Reader) bool { return t.since != 0 && r.format() < t.since }

// formatIn returns the format in a version's roots, or zero if none is stored. It is not cached, so it
// follows an upgrade in the middle of a transaction, and its rollback.
func (s *Store) formatIn(roots []*root) uint32 {
	if s.formatTable == nil {
		return 0
	}
	only, ok := asRowTree(roots[s.formatTable.slot].tree).Min()
	if !ok {
		return 0
	}
	return s.formatTable.formatOf(only.value)
}

func (tx *Tx) format() uint32      { return tx.base.store.formatIn(tx.roots) }
func (v *View) format() uint32     { return v.v.store.formatIn(v.v.roots) }
func (v *PastView) format() uint32 { return v.past.present.format() }
