package engine

import "time"

// Metrics holds an engine's statistics. Counters start at Open.
type Metrics struct {
	// DiskBytes is the size of all files, including obsolete ones that a snapshot or a scan is still reading.
	DiskBytes uint64
	// MemTableBytes is what is in memory and not flushed yet.
	MemTableBytes uint64
	// Flushes and Compactions count the completed operations.
	Flushes, Compactions int64
	// CompactionDebtBytes estimates how many bytes must be compacted before no compaction is pending.
	CompactionDebtBytes uint64
	// ReadAmplification is the maximum number of levels and sublevels that a read must search.
	ReadAmplification int
	// WriteStalls is how often commits had to wait for flushes or compactions,
	// and WriteStallTime for how long in all.
	WriteStalls    int64
	WriteStallTime time.Duration
	// CacheBytes is the size of the block cache; hits and misses are of blocks.
	CacheBytes             int64
	CacheHits, CacheMisses int64
}

// Metrics returns the engine's current statistics. It is cheap to call.
func (p *Pebble) Metrics() Metrics {
	m := handlesOf(p).db.Metrics()
	count, total := p.stalls.read()
	return Metrics{
		DiskBytes:           m.DiskSpaceUsage(),
		MemTableBytes:       m.MemTable.Size,
		Flushes:             m.Flush.Count,
		Compactions:         m.Compact.Count,
		CompactionDebtBytes: m.Compact.EstimatedDebt,
		ReadAmplification:   m.ReadAmp(),
		WriteStalls:         count,
		WriteStallTime:      total,
		CacheBytes:          m.BlockCache.Size,
		CacheHits:           m.BlockCache.Hits,
		CacheMisses:         m.BlockCache.Misses,
	}
}
