// Package slurm has the calls of the Slurm connector, and the state that only they need: the accounts
// of projects and the saved settings of Slurm. It also lists, refunds and moves Slurm jobs.
package slurm
