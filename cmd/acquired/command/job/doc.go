// Package job has the verbs of acquired job.
//
// # Files
//
//   - The noun: job.go.
//   - Submitting: submit.go, resubmit.go, script.go, sbatch.go, sbatch_variables.go, size.go.
//   - Warnings and notes: warnings.go, too_large.go, notes.go.
//   - Selecting and following jobs: names.go, select.go, cancel_filter.go, wait.go, logs.go, follow.go.
package job
