// Package kv stores the state as typed, sorted tables with automatic indexes, on top of an ordered
// key-value engine.
//
// A Store is opened with an Engine and a list of schemas. A View is one immutable version of the state, so
// readers need no locks while the next version is built. A Tx builds the next version, and Tx.Step rolls
// back the changes of a refused command.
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
// An index finds records by a term, which is a secondary key derived from the record. A full key is a
// record's key with its table's prefix. The state hash covers all tables except Bookkeeping ones.
//
// A table that keeps history can also be read as it was earlier: see Table.KeepHistory and View.Past.
//
// Every read and write is charged to the meter of its reader, if that has one: see Tx.Within.
//
// Reads and writes return no errors. This package wrote all stored data, so if it cannot read that data
// back, it panics and the node stops.
//
// # Files
//
//   - Stores, views and transactions (start here): kv.go, store.go, tx.go, overlay.go, changes.go
//   - Tables and indexes: table.go, index*.go, search_index.go, counter.go, trigger.go, untyped.go, encoded.go
//   - Encoding and hashing: fields.go, codec.go, hash.go, dump.go
//   - Engines: engine.go, memory.go
//   - In-memory structures: root.go, cell.go, trie.go
//   - Avoiding reads of the engine: filter.go, floor.go, recent.go, scans.go, session.go, kept.go, memo.go
//   - Waking a query when what it read is written: read_set.go, watch.go, span_index.go
//   - The cost of reads and writes: cost.go
//   - Tables that a later format adds: since.go
//   - History: history*.go, undo.go, past.go, timeline.go
package kv
