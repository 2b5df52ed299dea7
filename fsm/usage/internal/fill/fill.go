package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/usage/internal/schema"
)

// Money is what is available to pay a bill, beside what it has released.
type Money struct {
	Accounts []Account
	// SpentElsewhere has the use of each budget, without the items of this bill.
	SpentElsewhere schema.Amounts
	// ReleasedNeedsNoBudget lets an account pay again what it had paid before a reassignment.
	ReleasedNeedsNoBudget bool
}

// Account is the money in an account.
type Account struct {
	// Held is reserved for the bill's resource. It pays before Free, and needs no budget.
	Held, Free *big.Int
	// IsHeldInBudget says that SpentElsewhere includes Held.
	IsHeldInBudget bool
}

// Fill covers what is due of a trimmed bill, item by item. It returns the new bill, and how much it took
// from each account. Filling the result with the remaining money changes nothing.
func Fill(b Bill, money Money) (filled Bill, taken schema.Amounts) {
	money.Accounts = slices.Clone(money.Accounts)
	money.SpentElsewhere = slices.Clone(money.SpentElsewhere)
	f := &filler{draft: newDraft(b), Money: money, taken: Zeros(len(money.Accounts))}
	// Taking over releases money, which earlier items may need. It ends because each time an amount moves
	// to funds that come earlier.
	for again := true; again; {
		f.tookOver = false
		for i := range f.Items {
			f.fillItem(&f.Items[i])
		}
		again = f.tookOver
	}
	return f.Bill, f.taken
}

type filler struct {
	*draft
	Money
	taken    schema.Amounts
	tookOver bool
}

func (f *filler) fillItem(it *Item) {
	for _, source := range it.Funds {
		if f.Sources[source].Kind == Allocation {
			f.takeOver(it, source)
		}
		switch {
		case it.Due().Sign() == 0:
		case len(f.Sources[source].Shares) > 0:
			f.payInShares(it, source)
		default:
			f.payInTurn(it, source)
		}
	}
	f.limitOwed(it)
}

// takeOver lets an allocation use its released money in place of the funds that come after it. Otherwise
// a correction would leave the allocation to lapse while a grant pays.
func (f *filler) takeOver(it *Item, allocation int) {
	account := f.Sources[allocation].Accounts[0]
	if f.Released[account].Sign() == 0 {
		return
	}
	funds, _ := f.payingOrder(it)
	later := funds[slices.Index(funds, allocation)+1:]
	room := it.Due()
	for _, p := range it.Payments {
		if slices.Contains(later, p.Source) {
			room.Add(room, p.Paid.Sum())
		}
	}
	amount := schema.Min(room, f.Released[account])
	if amount.Sign() == 0 {
		return
	}
	f.Released[account] = schema.Sub(f.Released[account], amount)
	f.cover(it, allocation, 0, amount)
	f.keepPayments(it, later, schema.Sub(room, amount))
	f.tookOver = true
}

func (f *filler) payInTurn(it *Item, source int) {
	for j := range f.Sources[source].Accounts {
		f.payWithoutBudget(it, source, j, it.Due(), false)
	}
	for j := range f.Sources[source].Accounts {
		f.payWithoutBudget(it, source, j, it.Due(), f.ReleasedNeedsNoBudget)
		f.payWithinBudget(it, source, j, it.Due())
	}
}

func (f *filler) payInShares(it *Item, source int) {
	f.assignDue(it, source)
	for j, owed := range f.paymentBy(it, source).Owed {
		f.payWithoutBudget(it, source, j, owed, f.ReleasedNeedsNoBudget)
	}
	// A small budget limits all shares alike, unless an account cannot use its part of it.
	owed := f.paymentBy(it, source).Owed
	for j, part := range owed.Apportion(f.limitToBudget(source, owed.Sum())) {
		f.payWithinBudget(it, source, j, part)
	}
	for j, owed := range f.paymentBy(it, source).Owed {
		f.payWithinBudget(it, source, j, owed)
	}
}

// payWithoutBudget pays up to an amount from what is held in the source's jth account, and optionally from
// its released money.
func (f *filler) payWithoutBudget(it *Item, source, j int, amount *big.Int, withReleased bool) {
	s := &f.Sources[source]
	account := s.Accounts[j]
	paid := withdraw(&f.Accounts[account].Held, amount)
	f.taken[account] = schema.Add(f.taken[account], paid)
	if s.Kind == Payer && f.Accounts[account].IsHeldInBudget {
		f.SpentElsewhere[s.Budget] = schema.Sub(f.SpentElsewhere[s.Budget], paid)
	}
	if withReleased {
		paid = schema.Add(paid, withdraw(&f.Released[account], schema.Sub(amount, paid)))
	}
	f.cover(it, source, j, paid)
}

// payWithinBudget pays up to an amount from the released and the free money of the source's jth account.
func (f *filler) payWithinBudget(it *Item, source, j int, amount *big.Int) {
	account := f.Sources[source].Accounts[j]
	amount = f.limitToBudget(source, amount)
	released := withdraw(&f.Released[account], amount)
	free := withdraw(&f.Accounts[account].Free, schema.Sub(amount, released))
	f.taken[account] = schema.Add(f.taken[account], free)
	f.cover(it, source, j, schema.Add(released, free))
}

func (f *filler) limitToBudget(source int, amount *big.Int) *big.Int {
	s := &f.Sources[source]
	if s.Kind != Payer {
		return amount
	}
	used := schema.Add(f.SpentElsewhere[s.Budget], f.spent.Total(s.Budget))
	return schema.Min(amount, schema.AtLeastZero(schema.Sub(s.Limit, used)))
}

// cover records a payment by the source's jth account.
func (f *filler) cover(it *Item, source, j int, amount *big.Int) {
	if amount.Sign() == 0 {
		return
	}
	p := f.paymentBy(it, source)
	p.Paid[j] = schema.Add(p.Paid[j], amount)
	if len(f.Sources[source].Shares) > 0 {
		p.Owed[j] = schema.Sub(p.Owed[j], amount)
	}
	f.setPayment(it, p)
}

// withdraw takes up to an amount from a balance, and returns how much.
func withdraw(balance **big.Int, amount *big.Int) *big.Int {
	taken := schema.Min(*balance, amount)
	*balance = schema.Sub(*balance, taken)
	return taken
}
