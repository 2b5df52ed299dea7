// Package award compares the awards of another system with a project's allocations, by resource and period.
// "project import" and "slurm import" share it, so that neither grants what the other has.
//
// An imported allocation is granted only what was left of its award. Its description records where it came from.
//
// # Files
//
//   - Awards, their amounts and descriptions: award.go, amount.go, text.go.
//   - Reading allocations and usage: books.go, usage.go, ended.go.
//   - Matching awards with allocations: match.go, difference.go, extension.go.
//   - Balances: balance.go, rule.go, divide.go, limit.go.
//   - Members who may not submit jobs: no_jobs.go.
//   - Reporting and applying the results: finding.go.
package award
