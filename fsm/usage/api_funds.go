package usage

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/funds"
)

// Funds are the money with which a project can pay for a plan of a resource: first allocations, in
// the order of their ends, and then the accounts of a payer within its budget.
type Funds = funds.Funds

// FundsOf returns the funds that a project can use now. They may be empty, as when its allocations
// have ended. It returns false if nobody pays for the project.
func FundsOf(r kv.Reader, of, resource path.Path, planName string, now int64) (Funds, bool) {
	return funds.FundsOf(r, of, resource, planName, now)
}

// ClassOf returns the class of customer whose prices a project pays now: see Plan.ForClass.
func ClassOf(r kv.Reader, of path.Path, now int64) string {
	return funds.ClassOf(r, of, now)
}

// Left returns what a payer may still pay, or promise, in the month of a time. The payer is that of
// a project: see project.PayerOf.
func Left(r kv.Reader, of path.Path, payer *project.Payer, at int64) money.Amount {
	return funds.Left(r, of, payer, at)
}

// Spend counts what a payer pays or promises towards its budget for the month of a time. It is for
// records from before format 4: use a Reservation instead.
func Spend(tx *command.Tx, of path.Path, at int64, amount money.Amount) {
	funds.Spend(tx, of, at, amount)
}

// Unspend takes back what Spend counted and was not paid, or paid back.
func Unspend(tx *command.Tx, of path.Path, at int64, amount money.Amount) {
	funds.Unspend(tx, of, at, amount)
}

// Purchase is what another domain pays for from holds instead of a bill: jobs, or a prepaid term.
// Its payments are kept as captures.
type Purchase = funds.Purchase

// Reservation is money that is held in a project's Funds, with one ledger hold for each account.
// Its owner stores it after every change.
type Reservation = funds.Reservation

// HoldsOf returns all holds that were ever placed for the reservation with a name, or the one hold
// of an account that a caller named.
func HoldsOf(r kv.Reader, name string) (all []ledger.DomainHold) {
	return funds.HoldsOf(r, name)
}
