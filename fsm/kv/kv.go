// Package kv keeps the state: typed, sorted tables with automatic indexes, over an engine that
// stores sorted bytes.
//
// A Store is opened over an Engine for a list of schemas. A View is one version of the state
// and never changes: readers need no locks while the next version is built. A Tx builds the
// next version; Tx.Step undoes the changes of a refused command.
//
//	var tables kv.Schema
//	var accounts = kv.NewTable(&tables, "ledger/account", (*account).fields, accountKey, kv.Resident)
//
//	account, ok := accounts.Get(view, id)
//	accounts.Put(tx, account)
//
// A stored table is read from the engine. A resident table is also in memory, as a
// copy-on-write tree, so that reading it never waits for a disk. A hashed table is resident and
// also finds records by the hash of their key, which is several times faster.
//
// A table that keeps history can also be read as it was earlier: see Table.KeepHistory and View.Past.
//
// Every read and write is charged to the meter of its reader, if that has one: see Tx.Within.
//
// No method returns an error. This package wrote everything that is stored; if it cannot read
// it back, it panics and the node stops.
package kv

import "acquired/fsm/internal/budget"

// A Reader is a View, a Tx or a PastView.
type Reader interface {
	// meter returns the reader's work meter, or nil if its work is not counted.
	meter() *budget.Meter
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
