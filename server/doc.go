// Package server runs a node of a cluster. It assembles the packages below it, opens the
// listeners, and serves health, metrics and the calls that administer the cluster.
//
// [Start] builds a node from a [Config]. The node's store holds the Raft log and the replicated state, and its RPC
// server authenticates calls and passes them to the store. Domains that need more than commands and queries add an
// rpc.Service. gRPC and Raft share one port, and HTTP, HTTPS and SSH each have an optional port.
//
// Three terms recur. A drill is a rehearsal of a restore, in which the cluster does not act on the outside world.
// A take-over makes a cluster that was rebuilt from a backup replace the original, by raising its generation number.
// The kept log is the part of the Raft log that a node retains for point-in-time restores.
//
// Read config.go first, then node.go and services.go.
// docs/architecture.md shows the packages, and follows a write and a read through them.
//
// # Source files
//
//   - Startup and shutdown: node.go, config.go, check.go, services.go, stop.go, disk_key.go, ballast.go.
//   - Listeners and their middleware: ports.go, http.go, https.go, ssh.go, optional_tls.go, origins.go,
//     files.go, bootstrap.go, generation.go.
//   - Certificate renewal: renewal.go.
//   - Cluster administration: cluster.go, doctor*.go.
//   - Backup and recovery: cluster_snapshot.go, cluster_restore.go, last_backup.go, offline.go, drill.go, resume.go.
//   - Observability: metrics.go, monitoring.go, tracing.go, debug*.go.
//   - For the tests in clustertest: internals.go.
package server
