// Package bench measures a cluster's speed, and then verifies its books.
//
// # Files
//
//   - The verb: bench.go.
//   - Starting and stopping nodes: nodes.go, outage.go.
//   - Making and measuring calls: load.go, latencies.go, usage.go, plain.go, ordinary.go.
//   - Workloads and their checks: workload.go, books.go, claims.go, records.go, sales.go, workers.go.
package bench
