package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/usage/internal/schema"
)

// Money is what is available to pay a bill, beside what it has released.
type Money struct {
	// Free has the money in each account.
	Free  schema.Amounts
	Holds []Hold
	// Owed has the refunds that were owed to accounts before. An allocation takes over only if it has released more.
	Owed map[int]*big.Int
	// ReleasedNeedsNoBudget lets an account pay again what it had paid before a reassignment.
	ReleasedNeedsNoBudget bool
}

// Hold is money that a project has reserved for the bill's resource. Only that project's sources use it.
// It pays before free money, and needs no budget.
type Hold struct {
	Name    string
	Owner   uint64
	Account int
	Amount  *big.Int
	// IsInBudget says that it already counts against the budget of the bill's month.
	IsInBudget bool
}

// Fill covers what is due of a trimmed bill, item by item. It returns the new bill, and the money that is
// left. Filling the one with the other changes nothing.
func Fill(b Bill, money Money) (filled Bill, left Money) {
	money.Free = slices.Clone(money.Free)
	money.Holds = slices.Clone(money.Holds)
	f := &filler{draft: newDraft(b), Money: money}
	// Taking over releases money, which earlier items may need. Only allocations of a later Rank
	// receive it, so there is at most one further pass for each allocation.
	for again := true; again; {
		f.tookOver = false
		for i := range f.Items {
			f.fillItem(&f.Items[i])
		}
		again = f.tookOver
	}
	return f.Bill, f.Money
}

type filler struct {
	*draft
	Money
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
	if f.Released[account].Cmp(schema.OrZero(f.Owed[account])) <= 0 {
		return
	}
	funds, _ := f.payingOrder(it)
	later := slices.DeleteFunc(funds[slices.Index(funds, allocation)+1:], func(other int) bool {
		return f.Sources[other].Kind == Allocation && f.Sources[other].Rank < f.Sources[allocation].Rank
	})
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
		if !f.ReleasedNeedsNoBudget { // a later account's hold must not replace what an earlier one had paid
			f.payWithoutBudget(it, source, j, it.Due())
		}
	}
	for j := range f.Sources[source].Accounts {
		f.payWithoutBudget(it, source, j, it.Due())
		f.payWithinBudget(it, source, j, it.Due())
	}
}

func (f *filler) payInShares(it *Item, source int) {
	f.assignDue(it, source)
	for j, owed := range f.paymentBy(it, source).Owed {
		f.payWithoutBudget(it, source, j, owed)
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

// payWithoutBudget pays up to an amount with the money of the source's jth account that needs no budget.
func (f *filler) payWithoutBudget(it *Item, source, j int, amount *big.Int) {
	from := spender{f.Sources[source].Owner, f.Sources[source].Accounts[j]}
	paid := new(big.Int)
	if f.ReleasedNeedsNoBudget {
		paid = withdraw(&f.Released[from.account], amount)
	}
	for i := range f.Holds {
		hold := &f.Holds[i]
		if hold.Owner != from.owner || hold.Account != from.account {
			continue
		}
		part := withdraw(&hold.Amount, schema.Sub(amount, paid))
		paid = schema.Add(paid, part)
		if hold.IsInBudget {
			f.spent.Add(from, schema.Sub(nil, part))
		}
	}
	f.cover(it, source, j, paid)
}

// payWithinBudget pays up to an amount from the released and the free money of the source's jth account.
func (f *filler) payWithinBudget(it *Item, source, j int, amount *big.Int) {
	account := f.Sources[source].Accounts[j]
	amount = f.limitToBudget(source, amount)
	released := withdraw(&f.Released[account], amount)
	free := withdraw(&f.Free[account], schema.Sub(amount, released))
	f.cover(it, source, j, schema.Add(released, free))
}

func (f *filler) limitToBudget(source int, amount *big.Int) *big.Int {
	s := &f.Sources[source]
	if s.Kind != Payer {
		return amount
	}
	left := new(big.Int).Set(s.Budget)
	for _, account := range s.Counted {
		left.Sub(left, f.spent.Total(spender{s.Owner, account}))
	}
	return schema.Min(amount, schema.AtLeastZero(left))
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
