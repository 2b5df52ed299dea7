package kv

import "iter"

// An Engine is an ordered key-value store. Tests use Memory, and nodes use server/store/engine.Pebble.
//
// No method returns an error. An engine that fails must stop the process, so domain code never handles storage
// errors.
type Engine interface {
	// Snapshot returns an immutable view of the state after the last Commit, which the caller must close. It
	// may be called from any goroutine, but not concurrently with Commit.
	Snapshot() Snapshot

	// Commit applies the writes atomically. After a crash, either all or none of them are present, and they are
	// only present if all earlier commits are. They need not be durable, because the Raft log replays any that
	// are lost.
	//
	// Commit is called by one goroutine at a time, and must not retain the slices. Each key occurs at most
	// once. All writes except the last are sorted by key, because an engine inserts neighbouring keys faster.
	Commit(writes []Write)
}

// A Write sets a key, or deletes it. No key is empty.
type Write struct {
	Key    []byte
	Value  []byte
	Delete bool
}

// A Snapshot is one version of an engine's state. Its methods may be called
// from any goroutine until Close.
type Snapshot interface {
	// Get returns the value of key. The caller may retain the slice, but must not modify it.
	Get(key []byte) (value []byte, ok bool)

	// Scan returns the pairs with from <= key < to in ascending key order, or in descending order if backward
	// is set. The slices are only valid until the next pair.
	Scan(from, to []byte, backward bool) iter.Seq2[[]byte, []byte]

	// Close releases the snapshot. It is called once.
	Close()
}
