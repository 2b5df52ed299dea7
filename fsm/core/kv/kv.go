package kv

import "acquired/fsm/core/worklimit"

// A Reader is a View, a Tx or a PastView.
type Reader interface {
	// meter returns the reader's work meter, or nil if its work is not counted.
	meter() *worklimit.Meter
	// readSet returns the set in which reads are noted, or nil: see Watcher.Record.
	readSet() *readSet
	// format returns the state's format, without charging work: see Table.Since.
	format() uint32
	// root returns the in-memory part of a table.
	root(t *table) *root
	// keyBuffer returns an empty buffer for building a key. The next call may reuse it.
	keyBuffer() []byte
	// recordIn returns the version of a cell's record that this reader sees: see Table.InCells.
	recordIn(c *cell) any
	// value returns the record at a full key, which includes the table's prefix, or nil.
	value(t *table, key []byte) any
	// rows iterates in key order over the records with from <= key < to.
	rows(t *table, from, to []byte, backward bool) func(yield func(key []byte, value any) bool)
}

// A Key orders the records of a table. AppendKey must append an encoding that preserves the order, and
// in which no key is a prefix of another.
type Key interface {
	AppendKey(b []byte) []byte
}

// Kind of a table. The zero value is a stored table that the state hash covers.
type Kind uint8

const (
	// Resident tables are also held in memory.
	Resident Kind = 1 << iota
	// Bookkeeping tables, such as the log position and the stored responses, are excluded from the state
	// hash. A refused command can write to them and still leave the hash unchanged.
	Bookkeeping
)

// A Schema lists the tables of a domain. Declare the tables as package-level variables, so that the list
// is complete before a store is opened.
type Schema struct {
	tables   []*table
	counters []Counter
}
