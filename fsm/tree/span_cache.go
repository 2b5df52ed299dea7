package tree

import (
	"sync/atomic"

	"acquired/fsm/command"
	"acquired/fsm/kv"
)

// spanCache holds the spanIndex of one version of the nodes and clauses. Applied roles are no part of
// it, so it survives changes of membership.
type spanCache struct {
	nodesStamp, clausesStamp uint64
	index                    atomic.Pointer[spanIndex]
	// wasted counts the nodes that searches have visited in vain, for lack of an index.
	wasted atomic.Int64
	// nextAttempt is the waste above which a search tries to build the index.
	nextAttempt atomic.Int64
}

// spanCaches has, for each operation, the cache of the version that was searched last.
var spanCaches [command.OperationCount]atomic.Pointer[spanCache]

func spanCacheOf(v *command.Reading, o command.Operation) *spanCache {
	cache := spanCaches[o].Load()
	if cache == nil || !cache.isFor(v) {
		cache = &spanCache{nodesStamp: nodes.Stamp(v), clausesStamp: ClausesStamp(v)}
		spanCaches[o].Store(cache)
	}
	return cache
}

func (c *spanCache) isFor(v *command.Reading) bool {
	if index := c.index.Load(); index != nil && !index.holdsAt(v.Time) {
		return false
	}
	return c.nodesStamp == nodes.Stamp(v) && c.clausesStamp == ClausesStamp(v)
}

// visitsPerIndexedNode is about what it costs to index a node that has clauses.
const visitsPerIndexedNode = 4

// indexIfWorthwhile returns the index, or nil. It builds one only after searches have wasted as much work
// as that takes, so a tree that changes all the time is not indexed for every search.
func (c *spanCache) indexIfWorthwhile(v *command.Reading, o command.Operation) *spanIndex {
	if index := c.index.Load(); index != nil && index.holdsAt(v.Time) {
		return index
	}
	wasted, threshold := c.wasted.Load(), c.nextAttempt.Load()
	if wasted <= threshold || !c.nextAttempt.CompareAndSwap(threshold, 2*wasted) {
		return nil
	}
	var index *spanIndex
	kv.MeterOf(v).Uncounted(func() { index = newSpanIndex(v, o, wasted/visitsPerIndexedNode) })
	if index != nil {
		c.index.Store(index)
	}
	return index
}
