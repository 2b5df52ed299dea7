// Package slurm has the verbs of acquired slurm. The connector itself is in cmd/acquired/slurm/connector.
//
// # Files
//
//   - The noun and balances: slurm.go.
//   - Setting up a cluster: init.go, check.go, bind.go.
//   - Importing accounts, members and balances: import*.go.
//   - Previewing, running and removing the connector: plan.go, run.go, release.go.
//   - Listing, refunding and moving jobs: jobs*.go, job_state.go.
package slurm
