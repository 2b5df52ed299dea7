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
	// meter counts the work of the reader, or is nil.
	meter() *budget.Meter
	// root leads to what is in memory of a table.
	root(t *table) *root
	// room gives memory to build a key in, which is good until the next is built.
	room() []byte
	// in gives the record in a cell of a table in cells.
	in(c *cell) any
	// value gives the record at the full key, or nil.
	value(t *table, key []byte) any
	// rows gives the records of a table, ordered by key, with from <= key < to.
	rows(t *table, from, to []byte, backward bool) func(yield func(key []byte, value any) bool)
}

// A Key orders the records of a table. AppendKey appends bytes that sort as the
// keys do and of which none is the beginning of another's.
type Key interface {
	AppendKey(b []byte) []byte
}

// Kind of a table. The zero value is a stored table that the state hash covers.
type Kind uint8

const (
	// Resident tables are also held in memory.
	Resident Kind = 1 << iota
	// Bookkeeping tables are how a node knows where it is and what it answered.
	// They are no part of what users keep here: the state hash leaves them out,
	// so that a refused command leaves the hash as it was.
	Bookkeeping
)

// A Schema is the list of the tables of a domain. Tables are added where they
// are declared, at package level.
type Schema struct {
	tables   []*table
	counters []Counter
}
