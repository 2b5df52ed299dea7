package claim

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// A pool is a resource with individual units, such as IP addresses. Its free units are stored as ranges (spans)
// that never overlap or touch. A range's key is its last unit, so a scan from some unit first finds the range that
// contains the unit, or else the next higher range.

// firstFreeFrom returns the first free range that ends at or after u.
func firstFreeFrom(r kv.Reader, pool uint64, u unit) (span, bool) {
	for f := range freeUnits.From(r, freeKey{pool, u}) {
		return f.span, f.pool == pool
	}
	return span{}, false
}

// takeLowest allocates the n lowest free units of a pool. The search starts at from, below which no unit may
// be free. If the first MaxRanges free ranges have too few units, it returns false and changes nothing.
func takeLowest(tx *command.Tx, pool, n uint64, from unit) (taken []span, ok bool) {
	for f := range freeUnits.From(tx, freeKey{pool, from}) {
		if f.pool != pool || n == 0 || len(taken) == MaxRanges {
			break
		}
		s := f.span
		if s.length() > n {
			s.last = s.first.plus(n - 1)
		}
		taken = append(taken, s)
		n -= s.length()
	}
	if n > 0 {
		return nil, false
	}
	for _, s := range taken {
		takeRange(tx, pool, s)
	}
	return taken, true
}

// takeRange allocates exactly the units of s. If any is not free, it returns false and changes nothing.
func takeRange(tx *command.Tx, pool uint64, s span) (ok bool) {
	f, ok := firstFreeFrom(tx, pool, s.last)
	if !ok || s.first.before(f.first) {
		return false
	}
	freeUnits.Delete(tx.Tx, freeKey{pool, f.last})
	for _, rest := range f.subtract(s) {
		freeUnits.Put(tx.Tx, freeRange{pool, rest})
	}
	return true
}

// markFree adds s to a pool's free units, and merges it with adjacent free ranges.
func markFree(tx *command.Tx, pool uint64, s span) {
	if s.first != (unit{}) {
		if before, ok := freeUnits.Get(tx, freeKey{pool, s.first.minus(1)}); ok {
			freeUnits.Delete(tx.Tx, freeKey{pool, before.last})
			s.first = before.first
		}
	}
	if after, ok := firstFreeFrom(tx, pool, s.last); ok {
		switch {
		case after.overlaps(s):
			panic("claim: units come back that are free")
		case after.first.minus(1) == s.last:
			// The merged range has the same key as after, so the Put below replaces after.
			s.last = after.last
		}
	}
	freeUnits.Put(tx.Tx, freeRange{pool, s})
}

// releaseUnits returns a claim's units to their pool: at once, or after the pool's rest period.
func releaseUnits(tx *command.Tx, rsrc *resource, units []span) {
	for _, s := range units {
		if rsrc.rest == 0 {
			markFree(tx, rsrc.nodeID, s)
			continue
		}
		restingUnits.Put(tx.Tx, restingRange{tx.Time + rsrc.rest, freeRange{rsrc.nodeID, s}})
	}
}

// changeRanges replaces the units of a pool. Any units that it removes must be free.
func changeRanges(tx *command.Tx, rsrc *resource, kind unitKind, ranges []span) error {
	if rsrc.sort != noUnits && len(ranges) > 0 && rsrc.sort != kind {
		return fault.Conflict.New("the units of %s are %s, not %s", rsrc.path, rsrc.sort, kind)
	}
	for _, s := range subtractSpans(rsrc.ranges, ranges) {
		if !takeRange(tx, rsrc.nodeID, s) {
			return fault.Conflict.New("cannot remove the units %s from %s: some are claimed, or in their rest period after a release", rsrc.sort.format(s), rsrc.path)
		}
	}
	for _, s := range subtractSpans(ranges, rsrc.ranges) {
		markFree(tx, rsrc.nodeID, s)
	}
	rsrc.sort, rsrc.ranges = kind, ranges
	return nil
}
