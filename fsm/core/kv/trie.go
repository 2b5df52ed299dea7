package kv

import (
	"hash/maphash"
	"slices"
)

const (
	// trieBits is how many bits of a hash each level of a trie consumes.
	trieBits = 6
	// bucketRows is how many rows a bucket holds before it is split.
	bucketRows = 16
)

// trie is a copy-on-write hash trie of rows. The trie of a published version is immutable. A transaction's trie
// shares most of its nodes with it, and copies each branch node at most once. The zero value is empty. The
// order of the rows differs between processes, so there is no way to iterate over them.
type trie struct {
	// branches holds the subtries, indexed by the next bits of the hash. If it is nil, the trie is a leaf, and
	// its rows are in bucket.
	branches *[1 << trieBits]trie
	bucket   []hashedRow
}

// hashedRow is a row of a hashed table. Its key has neither the table's prefix nor the final zero byte.
type hashedRow struct {
	hash  uint64
	key   string
	value any
}

// seed randomizes the hashes in each process, so that nobody can choose colliding keys. No state depends on it.
var seed = maphash.MakeSeed()

func hashString(key string) uint64 { return maphash.String(seed, key) }

func (t *trie) isEmpty() bool { return t.branches == nil && len(t.bucket) == 0 }

// get returns the value at the key, or nil.
func (t *trie) get(hash uint64, key string) any { return t.lookup(hash, hash, key) }

// getBoth returns the values at two keys. It descends to both in lockstep, so that their cache misses overlap.
func (t *trie) getBoth(hash1 uint64, key1 string, hash2 uint64, key2 string) (value1, value2 any) {
	t1, t2 := t, t
	rest1, rest2 := hash1, hash2
	for t1.branches != nil && t2.branches != nil {
		t1, t2 = &t1.branches[rest1%(1<<trieBits)], &t2.branches[rest2%(1<<trieBits)]
		rest1, rest2 = rest1>>trieBits, rest2>>trieBits
	}
	return t1.lookup(rest1, hash1, key1), t2.lookup(rest2, hash2, key2)
}

// lookup continues a search in a subtrie. rest holds the bits of the hash that have not been consumed yet.
func (t *trie) lookup(rest, hash uint64, key string) any {
	for t.branches != nil {
		t = &t.branches[rest%(1<<trieBits)]
		rest >>= trieBits
	}
	for i := range t.bucket {
		if row := &t.bucket[i]; row.hash == hash && row.key == key {
			return row.value
		}
	}
	return nil
}

// apply returns the trie with the row set, or deleted if its value is nil. The receiver must be base, or derive
// from it. Branches that it does not share with base are modified in place.
func (t *trie) apply(row hashedRow, base trie) trie {
	if row.value == nil {
		return t.delete(row, base, 0)
	}
	return t.set(row, base, 0)
}

// ownBranches returns branches that may be modified, by copying them if they are shared with base.
func (t *trie) ownBranches(base trie) *[1 << trieBits]trie {
	if t.branches == base.branches {
		return new(*t.branches)
	}
	return t.branches
}

// branch returns a subtrie, or the empty trie if t is a leaf.
func (t *trie) branch(i uint64) trie {
	if t.branches == nil {
		return trie{}
	}
	return t.branches[i]
}

// set returns the trie with the row inserted or replaced. depth is t's distance from the top.
func (t *trie) set(row hashedRow, base trie, depth int) trie {
	if t.branches != nil {
		branches := t.ownBranches(base)
		i := branchIndex(row.hash, depth)
		branches[i] = branches[i].set(row, base.branch(i), depth+1)
		return trie{branches: branches}
	}
	if i := t.indexInBucket(row); i >= 0 {
		bucket := slices.Clone(t.bucket)
		bucket[i] = row
		return trie{bucket: bucket}
	}
	return buildTrie(slices.Concat(t.bucket, []hashedRow{row}), depth)
}

// buildTrie builds a trie from rows with distinct keys, and may retain the slice. Rows with identical hashes
// stay in one bucket, however many there are.
func buildTrie(rows []hashedRow, depth int) trie {
	if len(rows) <= bucketRows || depth*trieBits >= 64 {
		return trie{bucket: rows}
	}
	var parts [1 << trieBits][]hashedRow
	for _, row := range rows {
		part := &parts[branchIndex(row.hash, depth)]
		*part = append(*part, row)
	}
	branches := new([1 << trieBits]trie)
	for i, part := range parts {
		branches[i] = buildTrie(slices.Clone(part), depth+1) // the clone drops the spare capacity
	}
	return trie{branches: branches}
}

// delete returns the trie without the row that has the same key.
func (t *trie) delete(row hashedRow, base trie, depth int) trie {
	if t.branches != nil {
		branches := t.ownBranches(base)
		i := branchIndex(row.hash, depth)
		branches[i] = branches[i].delete(row, base.branch(i), depth+1)
		return mergeIfSparse(branches)
	}
	i := t.indexInBucket(row)
	if i < 0 {
		return *t
	}
	return trie{bucket: slices.Concat(t.bucket[:i], t.bucket[i+1:])}
}

// mergeIfSparse merges the branches into one bucket if they hold few rows. Its threshold is half of that for
// splitting, so that a trie does not change shape on every write.
func mergeIfSparse(branches *[1 << trieBits]trie) trie {
	count := 0
	for i := range branches {
		count += len(branches[i].bucket)
		if branches[i].branches != nil || count > bucketRows/2 {
			return trie{branches: branches}
		}
	}
	rows := make([]hashedRow, 0, count)
	for i := range branches {
		rows = append(rows, branches[i].bucket...)
	}
	return trie{bucket: rows}
}

// indexInBucket returns the position of the row with the same key, or -1.
func (t *trie) indexInBucket(row hashedRow) int {
	return slices.IndexFunc(t.bucket, func(r hashedRow) bool { return r.hash == row.hash && r.key == row.key })
}

// branchIndex returns the bits of the hash that select a branch at the given depth.
func branchIndex(hash uint64, depth int) uint64 {
	return hash >> (depth * trieBits) % (1 << trieBits)
}
