// Package report shows usage and charges as reports, statements, receipts and lists. It stores nothing of
// its own.
package report
