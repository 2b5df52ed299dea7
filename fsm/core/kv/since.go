package kv

import "fmt"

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

// HoldsFormat marks the resident table whose only record has the state's format, for Since. Open refuses a state
// whose format is above newest.
//
//go:noinline
func (t *Table[K, V]) HoldsFormat(format func(*V) uint32, newest uint32) *Table[K, V] {
	t.t.formatOf = func(record any) uint32 { return format(record.(*V)) }
	t.t.newestFormat = newest
	return t
}

// LaterFormatError is the value with which Open panics at a state that a later release has upgraded.
type LaterFormatError struct {
	// Stored is the state's format, and Newest is the newest that this release supports.
	Stored, Newest uint32
}

func (e *LaterFormatError) Error() string {
	return fmt.Sprintf("the data has format %d, but this release supports only up to format %d", e.Stored, e.Newest)
}

// refuseLaterFormat panics with a LaterFormatError if the engine's state has a later format. It reads no other
// table, because a later release may have added tables and fields.
func (s *Store) refuseLaterFormat() {
	t := s.formatTable
	if t == nil {
		return
	}
	snapshot := s.engine.Snapshot()
	defer snapshot.Close()
	for key, value := range snapshot.Scan(t.prefix, t.end(), false) {
		if stored := t.formatOf(t.mustDecode(key, value)); stored > t.newestFormat {
			panic(&LaterFormatError{Stored: stored, Newest: t.newestFormat})
		}
	}
}

// FormatOf returns the format that is stored in the state, or zero. It costs no work, so a rule can call it.
func FormatOf(r Reader) uint32 { return r.format() }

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
