package engine

// flushOverhead allows for the metadata of the new tables, and for the small files of a checkpoint.
const flushOverhead = 32 << 10

// FlushSpace estimates the bytes of disk space that Flush or Checkpoint needs now. That includes the
// compaction which the flush would start. The estimate ignores compression, so it is usually too high.
func (p *Pebble) FlushSpace() uint64 {
	h := handlesOf(p)
	m := h.db.Metrics()
	// Load flushedBytes before committedBytes, so that the difference cannot be negative.
	flushed := p.flushedBytes.Load()
	unflushed := p.committedBytes.Load() - flushed
	unflushed = min(unflushed, m.MemTable.Size) // Pebble also flushes by itself

	// Pebble counts each sublevel twice against the threshold, and the flush adds one.
	top := m.Levels[0]
	startsCompaction := 2*(int(top.Sublevels)+1) >= h.options.L0CompactionThreshold
	if !startsCompaction {
		return unflushed + flushOverhead
	}
	// The compaction merges level 0 into the next level that has tables.
	compacted := unflushed + uint64(top.TablesSize)
	for _, level := range m.Levels[1:] {
		if level.TablesSize > 0 {
			compacted += uint64(level.TablesSize)
			break
		}
	}
	return unflushed + compacted + flushOverhead
}
