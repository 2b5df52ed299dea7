// Package portal loads projects, members and allocations from the CSV files of another portal.
//
// It first compares all rows with the cluster, and collects errors and steps. The next comparison
// recognizes the result of each write. So an import can be repeated and resumed.
//
// # Files
//
//   - The plan of an import: plan.go.
//   - Reading rows: table.go, cells.go.
//   - Projects: projects.go, project_differences.go, departments.go, closing.go.
//   - Members and their access: members.go, people.go, access.go, jobs.go.
//   - Allocations: allocations.go, awards.go.
//   - Slurm's accounts and uncharged jobs: accounts.go, connectors.go.
package portal
