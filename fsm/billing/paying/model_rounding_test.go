package paying

import (
	"slices"
)

// This file follows the section "Rounding" of docs/reference/settlement.md.

// roundingKey names the items that are rounded together.
type roundingKey struct {
	priceKey
	// first is the first item with their funds, or nil before the bill is corrected.
	first *item
}

func (b *bill) firstWithFundsOf(it *item) *item {
	if !b.isCorrected {
		return nil
	}
	return find(b.items, func(other *item) bool { return other.funds.equal(it.funds) && other.class == it.class })
}

func (b *bill) roundingKey(it *item, l line) roundingKey {
	return roundingKey{priceKey{b.resource, l.metric, it.funds.asset, it.class, l.month}, b.firstWithFundsOf(it)}
}

// restartRounding sets the running totals that are fixed at an item.
func (b *bill) restartRounding(it *item, totals map[roundingKey]int64) {
	for l, start := range it.fixedStarts {
		totals[b.roundingKey(it, l)] = start
	}
}

// separateRounding lets the days of each grant round by themselves, starting from their present costs.
func (b *bill) separateRounding() {
	b.isCorrected = len(b.items) > 0
	b.cutRounding((*item).isRoundedAlone)
}

// beforeLateUsage separates the rounding of a closed bill if an account that has paid for it is frozen or closed.
func (m *model) beforeLateUsage(b *bill) {
	if m.isClosed(b.month) && slices.ContainsFunc(b.items, (*item).hasBlockedPayer) {
		b.separateRounding()
	}
}

func (it *item) hasBlockedPayer() bool {
	for _, c := range it.covers {
		for i, a := range c.accounts() {
			if c.paid[i] > 0 && !a.isOpen() {
				return true
			}
		}
	}
	return false
}

func (b *bill) cutRounding(isAlone func(*item) bool) {
	totals, lastWasAlone := make(map[roundingKey]int64), make(map[roundingKey]bool)
	for _, it := range filter(b.items, func(it *item) bool { return it.funds.asset != "" }) {
		b.restartRounding(it, totals)
		for _, q := range filter(it.quantities, func(q lineQuantity) bool { return q.quantity != 0 }) {
			key := b.roundingKey(it, q.line)
			start, isPriced := it.starts[q.line]
			if !isPriced {
				start = totals[key]
			}
			if totals[key] != start || isAlone(it) || lastWasAlone[key] {
				it.fixedStarts[q.line] = start
			}
			totals[key], lastWasAlone[key] = start+q.quantity, isAlone(it)
		}
	}
}

// isRoundedAlone reports whether the item's payer has accounts that pay in turn, or others than its own funds have paid.
func (it *item) isRoundedAlone() bool {
	own := it.funds.payer
	if own != nil && len(own.accounts) > 1 && own.shares == nil {
		return true
	}
	return slices.ContainsFunc(it.covers, func(c *cover) bool {
		isOwnPayer := own != nil && c.is(source{payer: own})
		return c.amount() > 0 && !isOwnPayer && !slices.Contains(it.funds.allocations, c.allocation)
	})
}

func (m *model) billsWithItems() []*bill {
	return filter(m.bills, func(b *bill) bool { return len(b.items) > 0 })
}

// separateBefore separates the rounding of bills as they were before a record was added or voided.
func (m *model) separateBefore(r *record, existing, changed []*bill) {
	r.voided = !r.voided
	m.recount(r.bill.project, r.bill.resource)
	for _, b := range filter(changed, func(b *bill) bool { return slices.Contains(existing, b) }) {
		b.separateRounding()
	}
	r.voided = !r.voided
}
