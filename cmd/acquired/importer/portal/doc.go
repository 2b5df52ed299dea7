// Package portal implements "project import", which loads projects, members and allocations from the CSV
// files of another portal, such as ColdFront.
//
// [NewPlan] compares every row with the cluster, and records an [Outcome] for it: an error, nothing to do,
// or a write. [Plan.Apply] then makes the writes. A later plan recognizes their results, so an import can be
// repeated and resumed. A difference is a write that changes or removes something, and requires
// Config.Update. An award is an allocation as the portal has it: package award compares those. A row with a
// status counts as exported from a database, and is read more leniently than a typed one.
//
// Read plan.go first, then projects.go. The other files are:
//
//   - Reading rows: table.go, cells.go
//   - Existing and closed projects: project_differences.go, letter_case.go, closing.go
//   - Members and their access: members.go, people.go, access.go, jobs.go
//   - Allocations: allocations.go, awards.go, last_day.go
//   - Slurm's accounts and uncharged jobs: accounts.go, connectors.go
package portal
