package tree

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// boundary is a log time at which an annotation starts or expires. Log time only advances with new log
// entries, so even an idle cluster must append an entry at each boundary. Due returns the next such time.
type boundary struct{ nanos int64 }

func (b *boundary) fields(f kv.Fields) kv.Fields { return f.Int(&b.nanos) }

type boundaryKey int64

// AppendKey implements kv.Key. Times are not negative.
func (k boundaryKey) AppendKey(b []byte) []byte { return kv.AppendUint64Key(b, uint64(k)) }

var boundaries = kv.NewTable(&Schema, "tree/boundary", (*boundary).fields,
	func(x boundary) boundaryKey { return boundaryKey(x.nanos) }, kv.Resident)

// MaxBoundaries is the maximum number of distinct start and end times that are stored.
const MaxBoundaries = 1 << 20

// NoteBoundaries stores the future start and end of an annotation that is being written, and deletes a few
// boundaries that have passed. It enforces MaxBoundaries and the per-user limit on boundaries. A time that is
// already stored is shared, and counts against neither limit again.
func NoteBoundaries(tx *command.Tx, h Header) error {
	c, _ := counts.Get(tx, countsKey)
	before := c.boundaries
	c.boundaries -= pruneBoundaries(tx)
	for _, nanos := range [...]int64{h.Start, h.End} {
		if nanos <= tx.Time {
			continue
		}
		if _, ok := boundaries.Get(tx, boundaryKey(nanos)); ok {
			continue
		}
		if c.boundaries >= MaxBoundaries {
			return fault.Exhausted.New("too many annotations with a future start or end: the cluster has reached its limit of %d different times", c.boundaries)
		}
		if err := boundaryLimit.Charge(tx, callerOf(tx), boundaryKey(nanos)); err != nil {
			return err
		}
		boundaries.Put(tx.Tx, boundary{nanos})
		c.boundaries++
	}
	if c.boundaries != before {
		counts.Put(tx.Tx, c)
	}
	return nil
}

// pruneBoundaries deletes up to four boundaries that have passed, and returns how many. Writing an annotation
// adds at most two, so old boundaries do not accumulate.
func pruneBoundaries(tx *command.Tx) uint64 {
	const maxDeleted = 4
	var passed []boundary
	for b := range boundaries.All(tx) {
		if b.nanos > tx.Time || len(passed) == maxDeleted {
			break
		}
		passed = append(passed, b)
	}
	for _, b := range passed {
		boundaries.Delete(tx.Tx, boundaryKey(b.nanos))
		boundaryLimit.Release(tx, boundaryKey(b.nanos))
	}
	return uint64(len(passed))
}

// Due returns the first boundary after now: a log time at which an annotation is scheduled to start or
// expire. ok is false if there is none.
func Due(r kv.Reader, now int64) (nanos int64, ok bool) {
	for b := range boundaries.From(r, boundaryKey(now+1)) {
		return b.nanos, true
	}
	return 0, false
}
