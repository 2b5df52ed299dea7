// Package worker takes jobs from queues and runs them as processes, each with its own workspace,
// environment and GPUs.
//
// # Files
//
//   - The worker and its runs: worker.go, runner.go, state.go.
//   - Unix users: account.go, user*.go, uid_range.go.
//   - Preparing a run: workspace.go, stage.go, own_results.go, environment.go, gpu.go, output_files.go, disk.go.
//   - Finding results: survey.go, collect.go, strays.go, unstored.go.
//   - Storing results: store.go, divert.go, archive.go, earlier.go, lost_updates.go, uploads.go, backlog.go.
//   - Recovering results after a crash: journal.go, leftovers.go, format9.go.
package worker
