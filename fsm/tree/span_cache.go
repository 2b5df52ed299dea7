package tree

import (
	"sync/atomic"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/worklimit"
)

// This file decides when to build the index that speeds up Search, and caches one index for each operation. The
// index divides the paths into spans: ranges to which the same clauses (access rules) apply. Building it is
// expensive, so searches first count the nodes that they visit in vain, and build the index when that count
// justifies the cost.

// Limits of the index of one operation. Beyond them, searches walk the tree.
const (
	maxIndexBytes = 32 << 20
	maxIndexWork  = worklimit.Query
)

// visitsPerIndexedNode is how many wasted visits justify indexing one node that has clauses. It is several times
// the actual cost of indexing that node.
const visitsPerIndexedNode = 16

// spanCaches holds the indexes for one version of the clauses, which clausesStamp identifies. The indexes stay
// valid when nodes or role memberships change.
type spanCaches struct {
	clausesStamp uint64
	byOperation  [command.OperationCount]spanCache
}

type spanCache struct {
	index atomic.Pointer[spanIndex]
	// wasted counts the nodes and spans that searches have visited in vain, because the index was missing or stale.
	wasted atomic.Int64
	// nextAttempt is the value that wasted must exceed before a search tries to build the index.
	nextAttempt atomic.Int64
}

var (
	// lastSearched holds the caches for the most recently searched version of the clauses. The process keeps no
	// others.
	lastSearched atomic.Pointer[spanCaches]
	// isIndexing is set while a search builds an index. Other searches do not wait for it.
	isIndexing atomic.Bool
)

func spanCacheOf(r kv.Reader, o command.Operation) *spanCache {
	caches, stamp := lastSearched.Load(), ClausesStamp(r)
	if caches == nil || caches.clausesStamp != stamp {
		caches = &spanCaches{clausesStamp: stamp}
		lastSearched.Store(caches)
	}
	return &caches.byOperation[o]
}

// buildIfWorthwhile builds an index only after searches have wasted more work than the build would cost. Otherwise,
// clauses that change frequently would be indexed again for every search.
func (c *spanCache) buildIfWorthwhile(v *command.ReadView, o command.Operation) {
	if c.wasted.Load() <= c.nextAttempt.Load() || !isIndexing.CompareAndSwap(false, true) {
		return
	}
	defer isIndexing.Store(false)
	wasted := c.wasted.Load()
	// If this attempt fails, wait until the waste has doubled before trying again.
	c.nextAttempt.Store(2 * wasted)

	// The build has its own work budget, so that it cannot make the search exceed the caller's budget.
	counted := *v
	counted.View = v.CountingWork()
	meter := kv.MeterOf(counted.View)
	var index *spanIndex
	meter.UnlessCancelled(v.Cancelled, func() {
		meter.Within(maxIndexWork, func() { index = newSpanIndex(&counted, o, wasted/visitsPerIndexedNode, maxIndexBytes) })
	})
	if index != nil {
		c.index.Store(index)
		c.wasted.Store(0)
		c.nextAttempt.Store(0)
	}
}
