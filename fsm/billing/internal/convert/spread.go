package convert

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/money"
)

// Format 4 stored the covers (payments, credits and write-offs) of each part of a bill in the order in which the usage
// was counted. This file assigns the covers to the part's daily items in the same order, so that each payment or credit
// stays with the usage that it was for.

// spreading is the state of that assignment for one part. rest holds the covers that have no item yet.
type spreading struct {
	*division
	rest  fill.Covers
	items []*item.Item
	slots []slot
}

// slot is some of the cost of an item that nothing covers yet.
type slot struct {
	item *item.Item
	room *big.Int
}

// spreadCovers takes all covers off the converted items, prices the items, and assigns the covers again.
func (d *division) spreadCovers() {
	parts := make([]spreading, len(d.old.Parts))
	for _, it := range d.Items {
		if it.Key.Part != item.NoPart {
			parts[it.Key.Part].rest.Add(it.Covers)
			it.Covers = fill.Covers{}
		}
	}
	d.Price()
	d.FindEligible()
	for _, it := range d.Items {
		if it.Key.Part != item.NoPart {
			s := &parts[it.Key.Part]
			s.items = append(s.items, it)
		}
	}
	for i := range parts {
		parts[i].division = d
		records := parts[i].recordsByArrival(uint32(i))
		parts[i].findSlots(records)
		parts[i].spread(&d.old.Parts[i])
		if !d.IsDividing {
			parts[i].keepRounding(records)
		}
	}
}

func (s *spreading) cost() *big.Int {
	sum := new(big.Int)
	for _, it := range s.items {
		sum.Add(sum, it.Cost)
	}
	return sum
}

// findSlots creates a slot for each record in the order of arrival, and then one for the remaining cost of each item.
func (s *spreading) findSlots(records []format4.RecordCost) {
	left := make(map[*item.Item]*big.Int)
	last := make(map[*item.Item]int)
	for _, it := range s.items {
		left[it] = schema.AtLeastZero(it.Cost)
	}
	for i, r := range records {
		last[s.Find(s.KeyOf(r.Record))] = i
	}
	for i, r := range records {
		it := s.Find(s.KeyOf(r.Record))
		room := left[it]
		if i != last[it] {
			room = schema.Min(room, schema.AtLeastZero(r.Cost))
		}
		s.slots = append(s.slots, slot{it, room})
		left[it] = schema.Sub(left[it], room)
	}
	for _, it := range s.items {
		s.slots = append(s.slots, slot{it, left[it]})
	}
}

// recordsByArrival returns the part's records with their costs. It returns nil before the division's last step, and also
// when the order does not matter because the whole part is covered in the same way.
func (s *spreading) recordsByArrival(part uint32) []format4.RecordCost {
	isMixed := slices.ContainsFunc(s.old.Parts[part].Coverages, func(c format4.Coverage) bool { return len(c) > 1 })
	if s.IsDividing || !isMixed && s.rest.Covered().Cmp(s.cost()) == 0 {
		return nil
	}
	old := format4.State{Bill: s.Row, Breakdown: s.old, R: s.tx, Versions: s.Versions, Now: s.tx.Time, Lines: s.Lines}
	return old.CostsByArrival(part)
}

// spread walks each coverage, format 4's ordered list of covers for one share of the costs, and fills that share of the
// slots. The totals may have changed since format 4, so the listed amounts are used only as proportions.
func (s *spreading) spread(part *format4.FundedPart) {
	var listed schema.Tally[cover]
	for _, entry := range slices.Concat(part.Coverages...) {
		listed.Add(s.coverOf(part, entry), entry.Amount)
	}
	hasDebt := s.rest.Covered().Cmp(s.cost()) < 0
	var left []slot
	for j, slots := range divideSlots(s.slots, schema.WeightsOf(part.Funds.Shares)) {
		s.slots = slots
		for _, entry := range part.Coverages[j] {
			c := s.coverOf(part, entry)
			if c.kind > bill.Credited { // a write-off that was undone
				s.leaveDue(part, j, entry.Amount)
				continue
			}
			amount := schema.MulDiv(s.unplaced(c), entry.Amount, listed.Total(c))
			if c.kind == bill.Paid && hasDebt {
				amount = s.fillSlots(c, amount, s.daysOfLaterPayers(entry.PaidBy))
			}
			s.place(c, amount)
			listed.Add(c, schema.Sub(nil, entry.Amount))
		}
		if len(part.Funds.Shares) > 0 {
			s.leaveDue(part, j, money.Max.Big())
		}
		left = append(left, s.slots...)
	}
	s.slots = left
	s.placeRest()
}

// daysOfLaterPayers returns a filter for the items of the payers that include the account, but are valid for only some
// of the part's days. Format 4 applied the account's payments to those days first, which decided the days that are due.
func (s *spreading) daysOfLaterPayers(by bill.PaidBy) func(*item.Item) bool {
	var payers []int
	for i, source := range s.Sources {
		isLeftOut := func(it *item.Item) bool { return it.Cost.Sign() > 0 && !slices.Contains(it.Eligible, i) }
		hasAccount := source.Kind == fill.Payer && source.Of == by.Of && slices.Contains(source.Accounts, by.Account)
		if hasAccount && slices.ContainsFunc(s.items, isLeftOut) {
			payers = append(payers, i)
		}
	}
	return func(it *item.Item) bool {
		return slices.ContainsFunc(payers, func(payer int) bool { return slices.Contains(it.Eligible, payer) })
	}
}

// divideSlots returns the slots of each share. Like format 4, it rounds their running total.
func divideSlots(slots []slot, weights schema.Amounts) (byShare [][]slot) {
	for range weights {
		byShare = append(byShare, slices.Clone(slots))
	}
	total := new(big.Int)
	for _, one := range slots {
		total.Add(total, one.room)
	}
	rest := weights.Apportion(total)
	for i, one := range slices.Backward(slots) {
		total = schema.Sub(total, one.room)
		var wanted schema.Amounts
		for j, earlier := range weights.Apportion(total) { // a smaller total can round one share up
			wanted = append(wanted, schema.AtLeastZero(schema.Sub(rest[j], earlier)))
		}
		for j, room := range wanted.Apportion(one.room) {
			byShare[j][i].room = room
			rest[j] = schema.Sub(rest[j], room)
		}
	}
	return byShare
}

// leaveDue leaves up to an amount of the next slots unpaid. If the payer has shares, the account owes that amount.
func (s *spreading) leaveDue(part *format4.FundedPart, account int, amount *big.Int) {
	if len(part.Funds.Shares) == 0 {
		s.place(cover{kind: uncovered}, amount)
		return
	}
	owed := cover{kind: bill.Paid, source: s.ownPayer(part), share: owedShare, account: account}
	s.place(owed, schema.Min(amount, s.unplaced(owed)))
}

// placeRest places the covers that format 4's lists did not include. Any excess over the part's cost stays on the first
// item, and the next settlement releases it.
func (s *spreading) placeRest() {
	for range 2 { // the second time, days that were left due have room too
		covers := []cover{{kind: bill.Credited}, {kind: bill.WrittenOff}}
		for _, p := range s.rest.Payments {
			covers = append(covers, cover{kind: bill.Paid, source: p.Source})
		}
		for _, c := range covers {
			s.place(c, s.unplaced(c))
		}
		s.slots = nil
		for _, it := range s.items {
			s.slots = append(s.slots, slot{it, it.Due()})
		}
	}
	s.items[0].Covers.Add(s.rest)
	for _, it := range s.items {
		it.SettledCost = schema.Max(it.Cost, it.Covered())
	}
}

// place puts an amount on the first slots with room. A payment prefers those that its source may pay.
func (s *spreading) place(c cover, amount *big.Int) {
	if c.kind == bill.Paid {
		mayPay := func(it *item.Item) bool { return slices.Contains(it.Eligible, c.source) }
		amount = s.fillSlots(c, amount, mayPay)
	}
	s.fillSlots(c, amount, func(*item.Item) bool { return true })
}

// fillSlots puts an amount of a cover on the slots whose items are accepted, and returns the amount that did not fit.
func (s *spreading) fillSlots(c cover, amount *big.Int, accepts func(*item.Item) bool) *big.Int {
	for i := range s.slots {
		to := &s.slots[i]
		part := schema.Min(amount, to.room)
		if part.Sign() > 0 && accepts(to.item) {
			to.item.Covers.Add(s.takeFromRest(c, part))
			to.room = schema.Sub(to.room, part)
			amount = schema.Sub(amount, part)
		}
	}
	return amount
}
