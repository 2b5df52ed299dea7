// Package funds keeps the money with which projects pay: allocations, monthly budgets and member caps.
//
// A [Timeline] decides which funds are valid at a time. A [Reservation] holds some of them for work
// that has not finished, and an [Allowance] is such a reservation for a scheduler. This package does
// not read bills.
//
// # Files
//
//   - Choosing the funds (start here): funds.go, timeline.go, snapshot.go, class*.go
//   - Allocations: allocation*.go
//   - Budgets and member caps: budget*.go, member_cap*.go
//   - Admitting work and reserving money: admission.go, refusal.go, warn.go, reservation*.go,
//     allowance*.go
//   - Paying: payee.go, purchase.go, capture.go, transfer.go
//   - Giving money back: credit*.go, refund.go, diverted.go
//   - Auditing and personal data: facts.go, personal.go
//   - Older formats: format*.go
package funds
