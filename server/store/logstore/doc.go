// Package logstore stores a node's Raft log, term and vote on disk. The log is a folder of append-only
// segment files, and the term and the vote are in a bbolt file beside them. A log of format 1 is a single
// bbolt file, accessed through raft-boltdb.
//
// Each write appends one frame to the newest segment. A frame holds either a record for each new entry, or
// a range of indexes to delete. Open replays all frames to rebuild the in-memory index. A frame is torn if
// a crash interrupted its write. An entry or value is sealed while its checksum is attached.
//
// The store adds these guarantees:
//
//   - The first storage error stops the process (Config.Fatal). Raft would continue after a failed write,
//     and an fsync that follows a failed one may succeed although data was lost.
//   - Every entry and every value has a checksum. Otherwise a flipped bit in a stored command would
//     silently make this node's state diverge, or spread to the others if this node is the leader.
//   - The newest entries stay cached in memory, up to a size limit, even when older ones are deleted.
//   - A hanging write can be detected (Store.Stalled). It blocks Raft's main loop, but heartbeats
//     continue, so the other nodes do not notice it.
//
// Two kinds of corruption look like a torn write, and lose the last write: damage to the newer of bbolt's
// two meta pages while the node is down, and a sector of the log's last write that reads back as zeros.
//
// # Source files
//
// Read frame.go first for the format, then segments.go, and then log.go.
//
//   - Opening the store, and migrating a log of format 1: logstore.go, folder.go.
//   - Raft's LogStore and StableStore: log.go, stable.go, cache.go.
//   - A leader's writes, which are synced in the background: background.go.
//   - Segment files: segments.go, segment.go, frame.go, sync_*.go.
//   - Encryption at rest, and changing its key: encrypted.go, convert.go.
//   - Crash recovery and corruption checks: replay.go, newest.go, seal.go, pages.go.
//   - Failed and stalled writes: failure.go, write.go.
package logstore
