// Package award compares the awards of another system with a project's allocations, by resource and period.
// "project import" and "slurm import" share it, so that neither grants funds that the other already has.
//
// An [Award] is a grant in a portal, or the balance of a Slurm account. [Books] holds a project's
// allocations and usage in this cluster. Comparing them gives a [Finding], with the writes that make the
// two agree. An imported allocation is granted only the unused part of its award, and its description
// records the award's terms (amount and period). An allocation that no import granted is called "by hand".
//
// Read award.go and finding.go first, then match.go, and rule.go for how the amount is computed. The other
// files are:
//
//   - Amounts and descriptions: amount.go, text.go
//   - Reading allocations and usage: books.go, usage.go, ended.go
//   - Changing a portal's allocations: difference.go, extension.go, divide.go
//   - Slurm's balances and limits: balance.go, limit.go
//   - Members who may not submit jobs: no_jobs.go
package award
