package convert

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/fill"
	"acquired/fsm/usage/internal/format4"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/schema"
)

// Format 4 kept what covers a part in the order in which the usage was counted. This file lays it over the
// part's items in that order, so that a payment or a credit stays with the usage that it was for.

// cover is a credit, a write-off, or the payment of a source.
type cover struct {
	kind   bill.CoverageKind
	source int
}

// spreading has what covers a part and has no item yet.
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

// findSlots follows the arrival of the records, and otherwise the order of the items.
func (s *spreading) findSlots(records []format4.RecordCost) {
	left, last := make(map[*item.Item]*big.Int), make(map[*item.Item]int)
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

// recordsByArrival returns nothing before the last step, and if the order does not matter because the
// whole part is covered in one way.
func (s *spreading) recordsByArrival(part uint32) []format4.RecordCost {
	cost := new(big.Int)
	for _, it := range s.items {
		cost.Add(cost, it.Cost)
	}
	isMixed := slices.ContainsFunc(s.old.Parts[part].Coverages, func(c format4.Coverage) bool { return len(c) > 1 })
	if s.IsDividing || !isMixed && s.rest.Covered().Cmp(cost) == 0 {
		return nil
	}
	old := format4.State{Bill: s.Row, Breakdown: s.old, R: s.tx, Versions: s.Versions, Now: s.tx.Time, Lines: s.Lines}
	return old.CostsByArrival(part)
}

func (s *spreading) spread(part *format4.FundedPart) {
	// With shares, the coverage of one account shows the order for all.
	coverage := slices.MaxFunc(part.Coverages, func(a, b format4.Coverage) int { return cmp.Compare(len(a), len(b)) })
	var covers []cover
	var listed schema.Tally[cover]
	for _, entry := range coverage {
		c := cover{kind: entry.Kind}
		if entry.Kind == bill.Paid {
			c.source = s.AddSource(sourceOf(s.tx, s.Key, part, entry.PaidBy))
		}
		covers = append(covers, c)
		listed.Add(c, entry.Amount)
	}
	for i, c := range covers {
		amount := coverage[i].Amount
		if c.kind <= bill.Credited {
			s.place(c, schema.MulDiv(s.unplaced(c), amount, listed.Total(c)))
			listed.Add(c, schema.Sub(nil, amount))
		} else if len(part.Coverages) == 1 { // a write-off that was undone leaves its days due
			s.place(c, amount)
		}
	}
	s.placeRest()
}

// placeRest places what the coverage did not list. What exceeds the part's cost stays on its first item,
// for the next settlement to release.
func (s *spreading) placeRest() {
	for range 2 { // the second time, days that were left due have room too
		covers := []cover{{kind: bill.Credited}, {kind: bill.WrittenOff}}
		for _, p := range s.rest.Payments {
			covers = append(covers, cover{bill.Paid, p.Source})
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

func (s *spreading) unplaced(c cover) *big.Int {
	switch c.kind {
	case bill.Credited:
		return s.rest.Credited
	case bill.WrittenOff:
		return s.rest.WrittenOff
	}
	p := s.rest.PaymentBy(c.source, 0)
	return schema.Add(p.Paid.Sum(), p.Owed.Sum())
}

// place puts an amount on the first slots with room. A payment prefers those that its source may pay.
func (s *spreading) place(c cover, amount *big.Int) {
	if c.kind == bill.Paid {
		mayPay := func(it *item.Item) bool { return slices.Contains(it.Eligible, c.source) }
		amount = s.fillSlots(c, amount, mayPay)
		amount = s.replaceOwedShares(c, amount, mayPay)
	}
	s.fillSlots(c, amount, func(*item.Item) bool { return true })
}

// fillSlots returns what is left of the amount.
func (s *spreading) fillSlots(c cover, amount *big.Int, accepts func(*item.Item) bool) *big.Int {
	for i := range s.slots {
		to := &s.slots[i]
		part := schema.Min(amount, to.room)
		if part.Sign() > 0 && accepts(to.item) {
			to.item.Covers.Add(s.take(c, part))
			to.room = schema.Sub(to.room, part)
			amount = schema.Sub(amount, part)
		}
	}
	return amount
}

// replaceOwedShares puts a payment of backdated funds where the unpaid shares of another source have taken
// its room. These return to the rest. It returns what is left of the amount.
func (s *spreading) replaceOwedShares(c cover, amount *big.Int, accepts func(*item.Item) bool) *big.Int {
	for _, it := range s.items {
		for _, p := range it.Payments {
			part := schema.Min(amount, p.Owed.Sum())
			if part.Sign() == 0 || p.Source == c.source || !accepts(it) {
				continue
			}
			kept, rest := it.PaymentBy(p.Source, len(p.Paid)), s.rest.PaymentBy(p.Source, len(p.Paid))
			for j, share := range p.Owed.Apportion(part) {
				kept.Owed[j] = schema.Sub(kept.Owed[j], share)
				rest.Owed[j] = schema.Add(rest.Owed[j], share)
			}
			it.SetPayment(kept)
			s.rest.SetPayment(rest)
			it.Covers.Add(s.take(c, part))
			amount = schema.Sub(amount, part)
		}
	}
	return amount
}

// take removes an amount of a cover from the rest. Each account has paid its earliest days, and owes the others.
func (s *spreading) take(c cover, amount *big.Int) (taken fill.Covers) {
	switch c.kind {
	case bill.Credited:
		s.rest.Credited, taken.Credited = schema.Sub(s.rest.Credited, amount), amount
	case bill.WrittenOff:
		s.rest.WrittenOff, taken.WrittenOff = schema.Sub(s.rest.WrittenOff, amount), amount
	case bill.Paid:
		rest := s.rest.PaymentBy(c.source, 0)
		p := taken.PaymentBy(c.source, len(rest.Paid))
		for j, part := range s.partsOf(rest, amount) {
			p.Paid[j] = schema.Min(part, rest.Paid[j])
			p.Owed[j] = schema.Sub(part, p.Paid[j])
			rest.Paid[j] = schema.Sub(rest.Paid[j], p.Paid[j])
			rest.Owed[j] = schema.Sub(rest.Owed[j], p.Owed[j])
		}
		s.rest.SetPayment(rest)
		taken.SetPayment(p)
	}
	return taken
}

// partsOf divides some of a payment among its accounts, in proportion if they share costs and else in turn.
func (s *spreading) partsOf(p fill.Payment, amount *big.Int) (parts schema.Amounts) {
	for j := range p.Paid {
		parts = append(parts, schema.Add(p.Paid[j], p.Owed[j]))
	}
	if len(s.Sources[p.Source].Shares) > 0 {
		return parts.Apportion(amount)
	}
	for j := range parts {
		parts[j] = schema.Min(parts[j], amount)
		amount = schema.Sub(amount, parts[j])
	}
	return parts
}
