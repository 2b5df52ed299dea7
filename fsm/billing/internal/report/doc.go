// Package report shows usage and charges as reports, statements, receipts and lists. It stores nothing of
// its own.
//
// # Files
//
//   - Usage reports (start with report.go): report*.go
//   - Monthly statements: statement*.go
//   - Allocations and their spending: allocation_*.go, spending*.go
//   - Bills and receipts: bill_*.go, receipt.go
//   - Records and running instances: record_list.go, running_list.go
//   - Shared by several of these: lines.go, sums.go, fraction.go, consumer_names.go
package report
