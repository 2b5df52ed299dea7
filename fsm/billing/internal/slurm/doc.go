// Package slurm has the calls of the Slurm connector, and the state that only they need: the accounts
// of projects and the saved settings of Slurm. It also lists, refunds and moves Slurm jobs.
//
// # Files
//
//   - Clusters, accounts and users: cluster.go, binding.go, account_list.go, aliases.go, unix_name.go,
//     saved_association.go, restrictions.go
//   - Spending limits (start here): allow.go, allowance_list.go
//   - Holding jobs after a restore: hold.go
//   - Finding and correcting jobs: job_*.go
//   - Hooks, auditing and personal data: hooks.go, facts.go, personal.go
//   - Older formats: format4.go
package slurm
