package usage

import (
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
)

// ownFunds returns the funds of the bill's month.
func (b *bill) ownFunds(r kv.Reader, all versions) (Funds, bool) {
	if !isAt(r, b.projectPath, b.key.project) || !isAt(r, b.resourcePath, b.key.resource) { // a namesake owes nothing
		return Funds{}, false
	}
	return fundsInMonth(r, b.projectPath, b.resourcePath, all, b.key.month)
}

// paymentOf returns the position of an allocation in the bill's payments, and what it has paid.
func (b *bill) paymentOf(a *allocation) (int, money.Amount) {
	if i := slices.IndexFunc(b.payments, func(p payment) bool { return p.account == a.account }); i >= 0 {
		return i, b.payments[i].amount
	}
	return -1, money.Amount{}
}

// allocationRoom yields each allocation that may pay the bill, in the order of their ends, with how
// much more usage it could pay for. That is negative if usage that it paid for was taken back. What
// the caller pays or refunds in the loop is taken into account for the following allocations.
//
// Each allocation is matched with the earliest usage that overlaps its period. This leaves as much as
// possible for those that end later.
func (b *bill) allocationRoom(tx *command.Tx, all versions) iter.Seq2[*allocation, *big.Int] {
	return func(yield func(*allocation, *big.Int) bool) {
		f, _ := b.ownFunds(tx, all)
		list := slices.DeleteFunc(f.allocationsIn(b.payer.Asset), func(a allocation) bool { return a.end+lateWindow <= b.key.month })
		if len(list) == 0 {
			return
		}
		costs := b.costsByPeriod(tx, all, list)
		for _, old := range list {
			a, _ := allocations.Get(tx, number(^old.id))
			overlapping, total := []*periodCost{}, new(big.Int)
			for i := range costs {
				if c := &costs[i]; c.from < a.end && a.start <= c.until {
					overlapping, total = append(overlapping, c), plus(total, c.amount)
				}
			}
			if _, paid := b.paymentOf(&a); !yield(&a, minus(total, paid.Big())) {
				return
			}
			_, paid := b.paymentOf(&a)
			for _, c := range overlapping {
				part := least(paid, clamped(c.amount))
				c.amount, paid = minus(c.amount, part.Big()), reduced(paid, part)
			}
		}
	}
}

// collectFromAllocations pays as much of an amount as the allocations can, and returns the rest.
func (b *bill) collectFromAllocations(tx *command.Tx, all versions, amount money.Amount) money.Amount {
	to, ok := all.paidTo(b.payer.Asset)
	if !ok {
		return amount
	}
	for a, room := range b.allocationRoom(tx, all) {
		part := least(amount, clamped(room))
		i, paid := b.paymentOf(a)
		if part.IsZero() || i < 0 && len(b.payments)+len(b.payer.Accounts) >= maxPayments {
			continue
		}
		captured := b.captureFromAllocation(tx, a.account, part)
		part = reduced(part, captured)
		a.reclaim(tx, part)
		if part = least(part, amountsOf(tx, a.account, tx.Time).Reservable); !part.IsZero() {
			part = b.pay(tx, a.account, to, part)
		}
		if part = added(part, captured); i >= 0 {
			b.payments[i].amount = added(paid, part)
		} else if !part.IsZero() {
			b.payments = append(b.payments, payment{account: a.account, amount: part})
		}
		amount = reduced(amount, part)
		a.update(tx)
	}
	return amount
}

// refundAllocations refunds the allocations that paid for usage which was taken back.
func (b *bill) refundAllocations(tx *command.Tx, all versions) {
	from, ok := all.paidTo(b.payer.Asset)
	if !ok || !slices.ContainsFunc(b.payments, func(p payment) bool { return p.of == "" }) {
		return
	}
	for a, room := range b.allocationRoom(tx, all) {
		i, paid := b.paymentOf(a)
		if part := least(paid, clamped(minus(nil, room))); !part.IsZero() {
			b.payments[i].amount = reduced(paid, b.pay(tx, from, a.account, part))
			a.update(tx)
		}
	}
}
