package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/project"
)

// Money is the money available to pay a bill, in addition to Bill.Released (earlier payments that cover no item).
type Money struct {
	// Free has the money in each account.
	Free    Balances
	Holds   []Hold
	Budgets Budgets
	// Owed has the refunds that were already owed to each account. An allocation replaces the payments of other funds
	// only if its released money exceeds this amount.
	Owed Balances
	// Ranks orders the allocations of the whole bill, by id. Each item may have them in another order.
	Ranks map[uint64]int
	// ReleasedNeedsNoBudget lets an account pay again what it had paid before a reassignment.
	ReleasedNeedsNoBudget bool
}

// Hold is money that a project has reserved for the bill's resource. Only that project's sources use it.
// It pays before free money, and needs no budget.
type Hold struct {
	Name string
	// Owner is the unique id (NodeID) of the project.
	Owner   uint64
	Account project.Paying
	Amount  *big.Int
	// IsInBudget says that it already counts against the budget of the bill's month.
	IsInBudget bool
}

// Balances has an amount for each account.
type Balances map[project.Paying]*big.Int

// Of returns 0 for an account that is not listed.
func (all Balances) Of(account project.Paying) *big.Int { return schema.OrZero(all[account]) }

// CopyFor returns the amounts of the accounts of some sources.
func (all Balances) CopyFor(sources []Source) Balances {
	copied := make(Balances)
	for _, source := range sources {
		for _, account := range source.Accounts {
			copied[account] = all[account]
		}
	}
	return copied
}

// withdraw takes up to an amount from an account, and returns how much.
func (all Balances) withdraw(account project.Paying, amount *big.Int) *big.Int {
	taken := schema.Min(all.Of(account), amount)
	all[account] = schema.Sub(all[account], taken)
	return taken
}

// Budget is what a payer may still spend in the bill's month. Left can be negative.
type Budget struct {
	// Payer is the source at Position.
	Payer    *Source
	Position int
	Left     *big.Int
	// IsShared is true if payments by any payer of the project count against it, not only those by Payer's accounts.
	IsShared bool
}

// Budgets are those of the payers that have a limit.
type Budgets []Budget

// Spend counts a payment by an account of a source, or takes it back if the amount is negative.
func (all Budgets) Spend(by *Source, account project.Paying, amount *big.Int) {
	for i, b := range all {
		isSameOwner := by.Kind == Payer && by.Of.NodeID == b.Payer.Of.NodeID && by.Asset == b.Payer.Asset
		if isSameOwner && (b.IsShared || slices.Contains(b.Payer.Accounts, account)) {
			all[i].Left = schema.Sub(b.Left, amount)
		}
	}
}
