package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Two kinds of credit are tied to specific records: the partial refund of one record, and a "credit of everything",
// which covers all usage that had been counted when it was given. When those records are voided or become cheaper, the
// credit shrinks instead of moving to other usage.

// creditedUsage is what such a credit was given for.
type creditedUsage struct {
	// sums excludes the records that have left the item.
	sums Quantities
	// reason is that of a partial refund.
	reason string
}

func sumsOf(r *bill.Record, version *priceplan.Version) (sums Quantities) {
	for i := range version.Metrics {
		if m := &version.Metrics[i]; m.Function == priceplan.Sum && r.Quantities[i].Sign() != 0 {
			sums.addInPlace(r.LineOf(m), r.Quantities[i])
		}
	}
	return sums
}

// CreditingFor returns a new partial refund for a record of the bill.
func (b *Bill) CreditingFor(tx *command.Tx, r *bill.Record, reason string) Crediting {
	return Crediting{
		Credit: funds.Credit{ID: tx.NewID(), Day: funds.CreditedDay(r.Key.End), Record: r.Key.ID},
		only:   b.Find(b.KeyOf(r)),
		of:     &creditedUsage{sumsOf(r, &b.Versions[r.Version-1]), reason},
	}
}

// PartialRefund is how much of a counted record has been credited by itself.
type PartialRefund struct {
	bill.Debt
	Tariff priceplan.Tariff
	// Reason is the latest one.
	Reason string
}

// PartialRefundOf returns the partial refund of a record, which may be 0.
func PartialRefundOf(r kv.Reader, key schema.BillKey, record *bill.Record) (refund PartialRefund) {
	refund.Amount = new(big.Int)
	header := headers.Ref(r, key)
	if header == nil || !header.isCorrected {
		return refund
	}
	it := items.Ref(r, header.KeyOf(record))
	if it == nil {
		return refund
	}
	ownFunds := &header.Funds[it.Funds]
	refund.Tariff, refund.Asset, refund.Scale = ownFunds.Tariff, ownFunds.Asset, ownFunds.Scale
	for _, p := range it.credits {
		if p.Record == record.Key.ID {
			refund.Amount.Add(refund.Amount, p.Amount)
			refund.Reason = p.of.reason
		}
	}
	return refund
}

func (p CreditPart) isPartialRefund() bool { return p.Record != command.ID{} }

func (p CreditPart) isOfEverything() bool { return !p.Moves && !p.isPartialRefund() }

// noteRemoval removes a record from the credited usage of the item's credits. The next settlement lowers those credits
// and posts the change.
func (it *Item) noteRemoval(r *bill.Record, version *priceplan.Version) {
	it.credits = slices.Clone(it.credits)
	for i, p := range it.credits {
		switch {
		case p.Record == r.Key.ID:
			it.credits[i].of = &creditedUsage{}
		case p.isOfEverything() && r.Key.ID.Before(p.ID):
			rest := p.of.sums
			for _, q := range sumsOf(r, version) {
				rest.Add(q.LineID, schema.Sub(nil, q.Quantity))
			}
			it.credits[i].of = &creditedUsage{sums: rest}
		}
	}
}

func (b *Bill) costOf(sums Quantities, tariff priceplan.Tariff) *big.Int {
	cost := new(big.Int)
	for _, line := range b.Lines {
		if quantity := sums.Of(line.ID()); quantity != nil {
			cost.Add(cost, line.CostOf(quantity, tariff))
		}
	}
	return cost
}

// limitRecordCredits lowers the credits whose records have left, or cost less.
func (b *Bill) limitRecordCredits() {
	for _, it := range b.Items {
		if len(it.credits) > 0 {
			b.limitPartialRefunds(it)
			b.limitCreditsOfEverything(it)
		}
	}
}

// limitCreditsOfEverything keeps a credit of everything from covering usage that was counted after it. The cost of the
// credited usage limits the sum of that credit and of the earlier credits that cannot move.
func (b *Bill) limitCreditsOfEverything(it *Item) {
	given := new(big.Int)
	for _, p := range it.credits {
		if !p.Moves {
			given.Add(given, p.Amount)
		}
		if !p.isOfEverything() {
			continue
		}
		excess := b.coverOfLaterUsage(it, p.of, given)
		for _, lost := range b.lowerCredits(it, []CreditPart{p}, excess) {
			given.Sub(given, lost.Amount)
		}
	}
}

// coverOfLaterUsage returns by how much an amount exceeds the cost of the credited usage. It returns 0 if the item
// has no other usage, or if rounding can explain the difference.
func (b *Bill) coverOfLaterUsage(it *Item, credited *creditedUsage, amount *big.Int) *big.Int {
	kv.MeterOf(b.r).Charge(workOfQuantity * len(it.Quantities))
	var kept, later Quantities
	for _, q := range it.Quantities {
		quantity := schema.Min(q.Quantity, schema.OrZero(credited.sums.Of(q.LineID)))
		kept.addInPlace(q.LineID, quantity)
		later.addInPlace(q.LineID, schema.Sub(q.Quantity, quantity))
	}
	tariff := b.FundsOf(it).Tariff
	cost := b.costOf(kept, tariff)
	laterCost := b.costOf(later, tariff)
	if cost.Sign() > 0 { // the credited usage gets any minor units that rounding adds
		cost = schema.Max(cost, schema.Sub(it.Cost, laterCost))
	}
	excess := schema.Sub(amount, cost)
	if laterCost.Sign() <= 0 || excess.Cmp(big.NewInt(int64(len(it.Quantities)))) <= 0 {
		return new(big.Int)
	}
	return excess
}

// limitPartialRefunds limits the partial refunds of each record to the record's cost. The excess is recorded as unused
// credit, unless the record has left the item.
func (b *Bill) limitPartialRefunds(it *Item) {
	refunded := make(map[command.ID]*big.Int)
	for _, p := range it.credits {
		if !p.isPartialRefund() {
			continue
		}
		kv.MeterOf(b.r).Charge(workOfQuantity)
		refunded[p.Record] = schema.Add(refunded[p.Record], p.Amount)
		excess := schema.Sub(refunded[p.Record], b.costOf(p.of.sums, b.FundsOf(it).Tariff))
		for _, lost := range b.lowerCredits(it, []CreditPart{p}, excess) {
			if len(p.of.sums) > 0 {
				b.ChangeUnusedCredit(b.looseCredit(it, lost), lost.Amount)
			}
		}
	}
}

// convertPartialRefunds restores the partial refunds of an item that is now priced in another asset. Each record is
// refunded the same fraction of its new cost.
func (b *Bill) convertPartialRefunds(it, old *Item) {
	from, to := b.FundsOf(old).Tariff, b.FundsOf(it).Tariff
	for _, p := range old.credits {
		if p.isPartialRefund() && from.Asset != to.Asset {
			crediting := Crediting{Credit: p.Credit, Reason: p.of.reason, only: it, of: p.of}
			converted := schema.MulDiv(p.Amount, b.costOf(p.of.sums, to), b.costOf(p.of.sums, from))
			crediting.Cover([]*Bill{b}, to.Asset, converted)
		}
	}
}
