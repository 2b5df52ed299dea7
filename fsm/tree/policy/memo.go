package policy

import "sync/atomic"

// memo caches whether a closure meets a policy. It is a direct-mapped cache of fixed size: each pair of ids has
// one slot, and overwrites any older pair there. An entry packs both ids and the result into one word, so that
// it is read and written atomically. Ids are never reused, and 0 marks an empty slot.
var memo [1 << memoBits]atomic.Uint64

const (
	memoBits = 20
	// idBits is the width of an id in an entry.
	idBits = 31
)

// memoSlot hashes a pair of ids to its slot.
func memoSlot(closure, policy uint32) *atomic.Uint64 {
	x := uint64(closure)<<32 | uint64(policy)
	x *= 0x9e3779b97f4a7c15
	return &memo[x>>(64-memoBits)]
}

// memoEntry packs the two ids, with the result in the lowest bit.
func memoEntry(closure, policy uint32, met bool) uint64 {
	w := uint64(closure)<<(idBits+1) | uint64(policy)<<1
	if met {
		w |= 1
	}
	return w
}

func memoLookup(closure, policy uint32) (met, known bool) {
	entry := memoSlot(closure, policy).Load()
	sameIDs := entry>>1 == memoEntry(closure, policy, false)>>1
	return entry&1 == 1, sameIDs && entry != 0
}

func memoStore(closure, policy uint32, met bool) {
	memoSlot(closure, policy).Store(memoEntry(closure, policy, met))
}
