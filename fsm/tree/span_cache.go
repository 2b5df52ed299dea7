package tree

import (
	"sync/atomic"

	"acquired/fsm/command"
	"acquired/fsm/internal/budget"
	"acquired/fsm/kv"
)

// Limits of the index of one operation. Beyond them, searches walk the tree.
const (
	maxIndexBytes = 32 << 20
	maxIndexWork  = budget.Query
)

// visitsPerIndexedNode is several times the cost of indexing a node that has clauses.
const visitsPerIndexedNode = 16

// spanCaches are for one version of the clauses. They survive changes of nodes and of memberships.
type spanCaches struct {
	clausesStamp uint64
	byOperation  [command.OperationCount]spanCache
}

type spanCache struct {
	index atomic.Pointer[spanIndex]
	// wasted counts the places that searches have visited in vain, for lack of a new index.
	wasted atomic.Int64
	// nextAttempt is the waste above which a search tries to build the index.
	nextAttempt atomic.Int64
}

var (
	// lastSearched has the only indexes that the process keeps.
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

// buildIfWorthwhile builds an index only after searches have wasted more work than that takes, so
// rules that change all the time are not indexed for every search.
func (c *spanCache) buildIfWorthwhile(v *command.Reading, o command.Operation) {
	if c.wasted.Load() <= c.nextAttempt.Load() || !isIndexing.CompareAndSwap(false, true) {
		return
	}
	defer isIndexing.Store(false)
	wasted := c.wasted.Load()
	c.nextAttempt.Store(2 * wasted)

	// The build has its own budget, so that it cannot make the search exceed the caller's.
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
