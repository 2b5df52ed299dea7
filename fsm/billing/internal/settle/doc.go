// Package settle is the entry to settlement. Each of its functions checks the cluster's format, and hands the
// bill to package item or to the frozen code of an earlier format.
//
// # Files
//
//   - Settling bills (start here): settle.go, items.go, command.go, read.go
//   - Credits: credit*.go
//   - Debts: overdue.go, due_changes.go, sale.go
//   - Allowances and removals: allowance.go, removal.go
//   - Older formats: format*.go
package settle
