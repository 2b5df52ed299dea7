package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
)

// This file decides which source (an allocation or a payer) pays each item. An account has three kinds of money:
// released money, which it has already paid but which covers no item; holds, which are reserved; and free money.

// Fill pays the amounts due on a trimmed bill, item by item. It returns the new bill, and the money that is
// left. Calling it again with these two results changes nothing.
func Fill(b Bill, money Money) (filled Bill, left Money) {
	money.Free = money.Free.CopyFor(b.Sources)
	money.Holds = slices.Clone(money.Holds)
	money.Budgets = slices.Clone(money.Budgets)
	d := newDraft(b)
	d.Money = money // only now, because the budgets have already counted the bill's payments
	// Taking over releases money, which earlier items may need. Only allocations of a later rank
	// receive it, so there is at most one further pass for each allocation.
	for again := true; again; {
		d.tookOver = false
		for i := range d.Items {
			d.fillItem(&d.Items[i])
		}
		again = d.tookOver
	}
	return d.Bill, d.Money
}

func (d *draft) fillItem(it *Item) {
	for _, source := range it.Eligible {
		if d.Sources[source].Kind == Allocation {
			d.takeOver(it, source)
		}
		switch {
		case it.Due().Sign() == 0:
		case len(d.Sources[source].Shares) > 0:
			d.payInShares(it, source)
		default:
			d.payInTurn(it, source)
		}
	}
	d.limitOwed(it)
}

// takeOver spends an allocation's released money on an item, replacing the payments of the funds that come after the
// allocation. Otherwise a correction would leave the allocation's money to expire unused while a grant pays.
func (d *draft) takeOver(it *Item, allocation int) {
	account := d.Sources[allocation].Accounts[0]
	// A refund that was already owed before this settlement does not trigger a takeover.
	if d.Released.Of(account).Cmp(d.Owed.Of(account)) <= 0 {
		return
	}
	funds, _ := d.payingOrder(it)
	later := slices.DeleteFunc(funds[slices.Index(funds, allocation)+1:], func(other int) bool {
		isAllocation := d.Sources[other].Kind == Allocation
		return isAllocation && d.Ranks[d.Sources[other].Allocation] < d.Ranks[d.Sources[allocation].Allocation]
	})
	room := it.Due()
	for _, p := range it.Payments {
		if slices.Contains(later, p.Source) {
			room.Add(room, p.Paid.Sum())
		}
	}
	amount := d.Released.withdraw(account, room)
	if amount.Sign() == 0 {
		return
	}
	d.recordPayment(it, allocation, 0, amount)
	d.keepPayments(it, later, schema.Sub(room, amount))
	d.tookOver = true
}

// payInTurn lets the source's accounts pay in order, each as much as it can.
func (d *draft) payInTurn(it *Item, source int) {
	for j := range d.Sources[source].Accounts {
		if !d.ReleasedNeedsNoBudget { // a later account's hold must not replace what an earlier one had paid
			d.payWithoutBudget(it, source, j, it.Due())
		}
	}
	for j := range d.Sources[source].Accounts {
		d.payWithoutBudget(it, source, j, it.Due())
		d.payWithinBudget(it, source, j, it.Due())
	}
}

func (d *draft) payInShares(it *Item, source int) {
	d.assignDue(it, source)
	for j, owed := range d.paymentBy(it, source).Owed {
		d.payWithoutBudget(it, source, j, owed)
	}
	// A small budget limits all shares alike, unless an account cannot use its part of it.
	owed := d.paymentBy(it, source).Owed
	for j, part := range owed.Apportion(d.limitToBudget(source, owed.Sum())) {
		d.payWithinBudget(it, source, j, part)
	}
	for j, owed := range d.paymentBy(it, source).Owed {
		d.payWithinBudget(it, source, j, owed)
	}
}

// payWithoutBudget pays up to an amount with the money of the source's jth account that needs no budget.
func (d *draft) payWithoutBudget(it *Item, source, j int, amount *big.Int) {
	from := &d.Sources[source]
	paid := new(big.Int)
	if d.ReleasedNeedsNoBudget {
		paid = d.Released.withdraw(from.Accounts[j], amount)
	}
	for i, hold := range d.Holds {
		if hold.Owner != from.Of.NodeID || hold.Account != from.Accounts[j] {
			continue
		}
		part := schema.Min(hold.Amount, schema.Sub(amount, paid))
		d.Holds[i].Amount = schema.Sub(hold.Amount, part)
		paid = schema.Add(paid, part)
		if hold.IsInBudget {
			d.Budgets.Spend(from, hold.Account, schema.Sub(nil, part))
		}
	}
	d.recordPayment(it, source, j, paid)
}

// payWithinBudget pays up to an amount from the released and the free money of the source's jth account.
func (d *draft) payWithinBudget(it *Item, source, j int, amount *big.Int) {
	account := d.Sources[source].Accounts[j]
	amount = d.limitToBudget(source, amount)
	released := d.Released.withdraw(account, amount)
	free := d.Free.withdraw(account, schema.Sub(amount, released))
	d.recordPayment(it, source, j, schema.Add(released, free))
}

func (d *draft) limitToBudget(source int, amount *big.Int) *big.Int {
	for _, b := range d.Budgets {
		if b.Position == source {
			return schema.Min(amount, schema.AtLeastZero(b.Left))
		}
	}
	return amount
}

// recordPayment records a payment by the source's jth account.
func (d *draft) recordPayment(it *Item, source, j int, amount *big.Int) {
	if amount.Sign() == 0 {
		return
	}
	p := d.paymentBy(it, source)
	p.Paid[j] = schema.Add(p.Paid[j], amount)
	if len(d.Sources[source].Shares) > 0 {
		p.Owed[j] = schema.Sub(p.Owed[j], amount)
	}
	d.setPayment(it, p)
}
