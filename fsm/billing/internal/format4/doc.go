// Package format4 settles bills as format 4 did, so that old logs replay to the same state, and a cluster
// works until it is upgraded. Do not change what it does.
//
// A bill's [Breakdown] divides its usage into one [FundedPart] for each set of funds. A part's [Coverage]
// lists the payments, credits and write-offs that cover its cost, in the order of the usage.
//
// # Files
//
//   - A bill's parts: breakdown.go, segment.go, state.go, inherit.go
//   - Payments: collect.go, coverage*.go, allowance.go, overdue.go
//   - Corrections: recount.go, reassign.go, waiver.go
//   - Reading: summary.go, export.go
package format4
