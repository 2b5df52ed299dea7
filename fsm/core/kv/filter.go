package kv

import (
	"math/bits"
	"sync/atomic"
)

// A filter rules out most keys that a stored table does not have, without reading the engine, where a miss is
// as slow as a hit. It affects only speed, never results.
//
// It has two Bloom filters: one for the keys written since the store was opened, and one for the keys that
// existed before. The latter is built in the background, and no key is ruled out until it is ready.
type filter struct {
	written bloom // only the open transaction uses it
	initial atomic.Pointer[bloom]
}

// lacks reports whether the key is certainly absent.
func (f *filter) lacks(key []byte) bool {
	initial := f.initial.Load()
	if initial == nil {
		return false
	}
	hash := hashString(string(key))
	return !initial.has(hash) && !f.written.has(hash)
}

// bloom is a Bloom filter of hashes, with about 1% false positives. It grows by adding parts, each four times
// as large as the previous one. The zero value is empty.
type bloom struct {
	parts     []bloomPart
	remaining int // how many more hashes fit in the last part
	// newest, if not zero, is how many of the latest hashes the filter must keep. Older ones are eventually
	// dropped.
	newest int
}

// bloomPart is a slice of blocks whose length is a power of two. A hash sets one bit in each word of a single
// block, so a lookup costs one cache miss.
type bloomPart []bloomBlock

type bloomBlock [8]uint64

const (
	firstPartBlocks = 1 << 8
	partGrowth      = 4
	keysPerBlock    = 48 // 1.3 bytes a key
)

func (b *bloom) add(hash uint64) {
	if b.remaining == 0 {
		blocks := firstPartBlocks
		if n := len(b.parts); n > 0 {
			last := b.parts[n-1]
			blocks = partGrowth * len(last)
			if b.newest > 0 && len(last)*keysPerBlock >= b.newest {
				// The last part alone covers the newest hashes, so drop the others and stop growing.
				b.parts = []bloomPart{last}
				blocks = len(last)
			}
		}
		b.parts = append(b.parts, make(bloomPart, blocks))
		b.remaining = blocks * keysPerBlock
	}
	b.remaining--
	block := b.parts[len(b.parts)-1].blockFor(hash)
	for i := range block {
		block[i] |= bitMask(hash, i)
	}
}

func (b *bloom) has(hash uint64) bool {
	for _, p := range b.parts {
		if p.blockFor(hash).has(hash) {
			return true
		}
	}
	return false
}

// has checks all words without an early exit, so that the CPU can go on to the next part while it waits for
// memory.
func (b *bloomBlock) has(hash uint64) bool {
	var missing uint64
	for i := range b {
		missing |= ^b[i] & bitMask(hash, i)
	}
	return missing == 0
}

// blockFor selects a block by the high bits of the hash. bitMask uses the low bits.
func (p bloomPart) blockFor(hash uint64) *bloomBlock {
	high, _ := bits.Mul64(hash, uint64(len(p)))
	return &p[high]
}

// bitMask selects one bit of a block's word. Each word uses a different 6 bits of the hash.
func bitMask(hash uint64, word int) uint64 { return 1 << (hash >> (6 * uint(word)) & 63) }

// Filtered makes lookups of missing keys cheap. Use it for a stored table with few deletions, because the
// filter never removes a key.
func (t *Table[K, V]) Filtered() *Table[K, V] {
	t.t.filtered = true
	return t
}

// Filtered is like Table.Filtered, for terms that match no record.
func (x *Index[I, V]) Filtered() *Index[I, V] {
	x.x.t.filtered = true
	return x
}

// FilteredNewest is like Filtered, for an index whose table keeps only the given number of newest records.
func (x *Index[I, V]) FilteredNewest(newest int) *Index[I, V] {
	x.x.t.newest = newest
	return x.Filtered()
}

// ReadKeys scans the filtered tables, and adds their existing keys to the filters. It calls proceed for each
// record, as Verify does. It may run concurrently with any other operation.
func (s *Store) ReadKeys(proceed func(bytes int) error) error {
	view := s.View()
	if view == nil {
		return nil // retired
	}
	defer view.Close()
	for _, t := range s.tables {
		f := s.filters[t.slot]
		if f == nil || f.initial.Load() != nil {
			continue
		}
		initial := new(bloom)
		for key, value := range view.v.snapshot.Scan(t.prefix, t.end(), false) {
			if err := proceed(len(key) + len(value)); err != nil {
				return err
			}
			initial.add(hashString(string(key)))
		}
		f.initial.Store(initial)
	}
	return nil
}

// makeFilters creates the filters of the filtered tables. The filter of an empty table is ready at once,
// without ReadKeys.
func (s *Store) makeFilters(v *version) {
	s.filters = make([]*filter, s.slotCount)
	for _, t := range s.tables {
		if !t.filtered {
			continue
		}
		f := &filter{written: bloom{newest: t.newest}}
		s.filters[t.slot] = f
		if !v.roots[t.slot].used {
			f.initial.Store(new(bloom))
		}
	}
}
