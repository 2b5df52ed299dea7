// Package funds keeps the money with which projects pay: allocations, monthly budgets and member caps.
//
// A [Timeline] decides which funds are valid at a time. A [Reservation] holds some of them for work
// that has not finished, and an [Allowance] is such a reservation for a scheduler. This package does
// not read bills.
package funds
