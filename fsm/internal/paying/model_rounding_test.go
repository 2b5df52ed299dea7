package paying

import (
	"maps"
	"slices"
)

// This file follows the section "Rounding" of docs/reference/payments.md.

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
	totals, lastPayers := make(map[roundingKey]int64), make(map[roundingKey]map[*account]bool)
	for _, it := range filter(b.items, func(it *item) bool { return it.funds.asset != "" }) {
		b.restartRounding(it, totals)
		for _, q := range filter(it.quantities, func(q lineQuantity) bool { return q.quantity != 0 }) {
			key, payers := b.roundingKey(it, q.line), it.otherPayers()
			if it.paid() == 0 && it.credited > 0 {
				payers = lastPayers[key]
			}
			start, isPriced := it.starts[q.line]
			if !isPriced {
				start = totals[key]
			}
			if totals[key] != start || !maps.Equal(payers, lastPayers[key]) {
				it.fixedStarts[q.line] = start
			}
			totals[key], lastPayers[key] = start+q.quantity, payers
		}
	}
}

// otherPayers returns the accounts that have paid, except for the item's own allocations, and its payer's first account or shares.
func (it *item) otherPayers() map[*account]bool {
	others := make(map[*account]bool)
	for _, c := range it.covers {
		for i, a := range c.accounts() {
			isOwnPayer := it.funds.payer != nil && c.is(source{payer: it.funds.payer}) && (i == 0 || c.hasShares())
			if c.paid[i] > 0 && !isOwnPayer && !slices.Contains(it.funds.allocations, c.allocation) {
				others[a] = true
			}
		}
	}
	return others
}

// separateBefore separates the rounding of bills as they were before a record was added or voided.
func (m *model) separateBefore(r *record, bills []*bill) {
	r.voided = !r.voided
	m.recount(r.bill.project, r.bill.resource)
	for _, b := range bills {
		b.separateRounding()
	}
	r.voided = !r.voided
}
