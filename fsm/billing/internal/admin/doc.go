// Package admin has the commands with which people manage billing. They define plans, grant and cancel
// allocations, cap members, and credit, reassign or write off charges.
//
// # Files
//
//   - Plans: plan_*.go
//   - Allocations and member caps: allocation_*.go, member_cap.go
//   - When months close and records expire: terms.go
//   - Correcting charges and debts: credit*.go, reassign.go, pay_debts.go, write_off.go
//   - Older formats: format*.go
package admin
