package rpc

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	pb "acquired/proto/acquired/v1"
)

// maxCallerCounts limits the pairs of caller and method that are counted in one minute.
const maxCallerCounts = 2048

// callerCounts counts the calls of this minute and the last by caller and method. Metrics cannot do that, because
// there is no limit on the number of callers. The minutes are those of the clock, so that the counts of all nodes cover
// the same period.
type callerCounts struct {
	mu sync.Mutex
	// minutes has the latest even and the latest odd minute.
	minutes [2]minuteCounts
}

type minuteCounts struct {
	unixMinute uint64
	counts     map[callerMethod]callCount
}

type callerMethod struct{ caller, method string }

type callCount struct{ calls, failed uint64 }

func unixMinute(t time.Time) uint64 { return uint64(t.Unix() / 60) }

// add counts n calls like r, in the minute in which they ended.
func (c *callerCounts) add(r *callRecord, n uint64) {
	ended := unixMinute(r.begin.Add(r.took))
	key := callerMethod{r.caller, r.method}
	c.mu.Lock()
	defer c.mu.Unlock()
	minute := &c.minutes[ended%2]
	if minute.unixMinute != ended || minute.counts == nil {
		*minute = minuteCounts{ended, make(map[callerMethod]callCount)}
	}
	count, known := minute.counts[key]
	if !known && len(minute.counts) == maxCallerCounts {
		minute.forgetQuieterHalf()
	}
	count.calls += n
	if r.kind != kindOK {
		count.failed += n
	}
	minute.counts[key] = count
}

func (m *minuteCounts) forgetQuieterHalf() {
	quietestFirst := slices.SortedFunc(maps.Keys(m.counts), func(a, b callerMethod) int {
		return cmp.Compare(m.counts[a].calls, m.counts[b].calls)
	})
	for _, key := range quietestFirst[:len(quietestFirst)/2] {
		delete(m.counts, key)
	}
}

// recent returns the counts of the minute of now and the one before, in no particular order.
func (c *callerCounts) recent(now time.Time) []*pb.CallerCount {
	current := unixMinute(now)
	sums := make(map[callerMethod]*pb.CallerCount)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, minute := range c.minutes {
		if minute.unixMinute != current && minute.unixMinute != current-1 {
			continue
		}
		for key, count := range minute.counts {
			if sums[key] == nil {
				sums[key] = &pb.CallerCount{Caller: key.caller, Method: key.method}
			}
			sums[key].Calls += count.calls
			sums[key].Failed += count.failed
		}
	}
	return slices.Collect(maps.Values(sums))
}

// RecentCallers returns the calls that clients have made to this node in this minute and the last.
func (s *Server) RecentCallers() []*pb.CallerCount { return s.callers.recent(time.Now()) }
