// Package store replicates the state machine. It owns Raft, the log, the state on disk, snapshots and
// cluster membership, and is independent of the domains and their API calls.
//
// A write enters at [Store.SubmitAll] on the leader, or [Store.Forward] on a follower. Package batcher
// groups it with others, [Store.Propose] appends the entry to the log, and every node applies it in
// replica.go. A read waits in [Store.WaitFresh], and then uses [Store.View].
//
// # Source files
//
// Read store.go first, then propose.go and replica.go for writes, and read.go for reads.
//
//   - Startup and shutdown: store.go, config.go, reconcile.go, commit_mark.go, stop.go.
//   - Writes: forward.go, propose.go, commit_index.go, replica.go, write_gate.go.
//   - Reads: read.go, readindex.go, read_rounds.go, freshness.go, acknowledged.go, cut_off.go.
//   - Leadership and time: leader.go, succession.go, transfer.go, hold.go, clocks.go.
//   - Membership: formation.go, discovery.go, members.go, addresses.go, promotion.go, standby.go,
//     removal.go.
//   - Calls between nodes: peers.go, peer_service.go, peer_streams.go, call_leader.go, peer_health.go.
//   - Adapters for the Raft library: raft_*.go.
//   - Snapshots and log compaction: snapshots.go, compaction.go, engine_ref.go.
//   - Backup and restore: backup.go, restore.go, lostrestore.go, offline*.go.
//   - Telling a rebuilt cluster from the one that it replaces: site*.go, generation.go, superseded.go.
//   - Damaged, stale, full and slow disks: integrity.go, contradiction.go, stale_disk.go, disk.go,
//     low_disk.go, slow_disk.go, write_times.go.
//   - Rolling upgrades: format_gate.go, upgrade.go.
//   - Administration and metrics: admin.go, metrics.go.
//   - Support for tests and sample data: internals.go, history.go.
package store
