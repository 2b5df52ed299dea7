// Package bench implements "acquired bench", which measures a cluster's throughput and latency.
//
// A run opens its own accounts and sets up a workload, which supplies the call to measure. Concurrent
// callers then repeat that call for a fixed time, either as fast as they can or at a given rate. The run
// reports nothing unless all nodes end up with the same state and the balances match the amounts moved.
//
// Read flags.measure in bench.go first, then load.go and workload.go. The other files are:
//
//   - Starting and killing nodes: nodes.go, outage.go
//   - Measuring latency, CPU, memory and disk: latencies.go, usage.go
//   - Calling with plain gRPC, or as an ordinary principal: plain.go, ordinary.go
//   - More workloads, and their checks: books.go, claims.go, records.go, sales.go, workers.go
package bench
