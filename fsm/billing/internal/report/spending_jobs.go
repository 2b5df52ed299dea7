package report

import (
	"math/big"

	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
)

// This file divides spending among jobs. An item is the part of a bill with the same days and funds. A portion is the
// money for an item, or for a payment without a bill, and has one cover for each account that paid. Each record gets a
// share of every cover, in proportion to its weight, which is its cost scaled to an integer.

// maxWeightBits bounds the numbers in a cursor. It is enough for the most metrics with coprime divisors.
const maxWeightBits = 1 << 13

// weighItem returns the exact cost of an item and of one unit of each of its lines, multiplied by a common
// denominator. It returns nil unless that cost is positive.
func weighItem(b *item.Bill, it *item.Item) (weight *big.Int, units map[bill.LineID]*big.Int) {
	type unitCost struct {
		line           bill.LineID
		price, divisor *big.Int
	}
	var costs []unitCost
	denominator := big.NewInt(1)
	for i := range b.Lines {
		line := &b.Lines[i]
		if it.Quantities.Of(line.ID()) == nil {
			continue
		}
		price, divisor := line.UnitCost(b.FundsOf(it).Tariff)
		costs = append(costs, unitCost{line.ID(), price, divisor})
		denominator = schema.MulDiv(denominator, divisor, new(big.Int).GCD(nil, nil, denominator, divisor))
	}
	weight = new(big.Int)
	units = make(map[bill.LineID]*big.Int)
	for _, cost := range costs {
		units[cost.line] = schema.MulDiv(cost.price, denominator, cost.divisor)
		weight.Add(weight, new(big.Int).Mul(units[cost.line], it.Quantities.Of(cost.line)))
	}
	if weight.Sign() <= 0 {
		return nil, nil
	}
	return weight, units
}

// addJobs lists the records from the cursor until a time, and reports whether they fitted on the page.
func (page *spendingPage) addJobs(all *portions, left []*portion, until int64) (complete bool) {
	from := bill.RecordKey{End: until}
	for _, p := range left {
		if p.weight != nil {
			from.End = min(from.End, p.recordsFrom)
		}
	}
	if from.Compare(page.cursor.read) > 0 {
		page.cursor.read = from
	}
	series := make(map[bill.SeriesID]*bill.Series)
	for r := range bill.RecordsByProject.Scan(page.v, schema.NodeID(page.project.NodeID), page.cursor.read, false) {
		if r.Key.End >= until {
			break
		}
		if page.isFull() {
			return false
		}
		page.records++
		page.cursor.read = r.Key
		if series[r.Series] == nil {
			series[r.Series] = bill.AllSeries.Ref(page.v, r.Series)
		}
		switch s := series[r.Series]; {
		case s == nil: // the record counted for no metric
		case r.Paid:
			page.addPaidJob(all, s, &r)
		case r.BillMonth() == page.month:
			page.addBilledJob(all, s, &r)
		}
	}
	return true
}

// addBilledJob gives a record a share of each cover of its item, in proportion to the cost of its sums.
func (page *spendingPage) addBilledJob(all *portions, s *bill.Series, r *bill.Record) {
	b := all.bills[s.PlanKey()]
	if b == nil {
		return
	}
	p := all.divided[hashPortion(b.KeyOf(r).AppendKey(nil))]
	if p == nil {
		return
	}
	weight := new(big.Int)
	metrics := b.Versions[r.Version-1].Metrics
	for i := range metrics {
		if metrics[i].Function == priceplan.Sum {
			unit := schema.ValueOrZero(p.unitWeights, r.LineOf(&metrics[i]))
			weight.Add(weight, new(big.Int).Mul(unit, r.Quantities[i]))
		}
	}
	if weight.Sign() != 0 {
		page.addShares(p, weight, s, r)
	}
}

// addPaidJob lists a run with its own cost, rounded and divided as the payment of its submission was.
func (page *spendingPage) addPaidJob(all *portions, s *bill.Series, r *bill.Record) {
	charge := meter.ChargeOf(page.v, r)
	captures := funds.CapturesOf(page.v, charge.Item.Purchase)
	cost := funds.RoundAsPaid(captures, charge.Cost).Big()
	for _, c := range captures {
		var paid schema.Amounts
		for _, payment := range c.Payments {
			paid = append(paid, payment.Amount.Big())
		}
		// If everything was refunded, attribute the cost to the first account. The refund has a row of its own.
		if len(paid) > 0 && paid.Sum().Sign() == 0 {
			paid[0] = big.NewInt(1)
		}
		for i, share := range paid.Apportion(cost) {
			p := all.divided[expenseID(&c.Purpose, c.Payments[i].Account.Path, c.Asset, c.LastPaid)]
			if p != nil && r.Key.End < p.lastDay+calendar.Day {
				page.addShares(p, schema.Min(share, schema.Sub(p.weight, p.listed)), s, r)
			}
		}
	}
}

// addShares adds a row for each cover of a portion.
func (page *spendingPage) addShares(p *portion, weight *big.Int, s *bill.Series, r *bill.Record) {
	before := *p
	p.listed = schema.Add(p.listed, weight)
	person := page.personOf(s, r)
	for _, c := range p.covers {
		row := page.addRow(c.payer, p.dayRange, schema.Sub(p.listedOf(c), before.listedOf(c)))
		row.Jobs, row.Person = []string{r.ID}, person
	}
}

// personOf returns the name of the person that a record belongs to. If that person is unknown, or hidden from the
// caller, it returns the consumer name that the record reported.
func (page *spendingPage) personOf(s *bill.Series, r *bill.Record) string {
	name, known := page.persons[r.Person]
	if !known {
		person := daily.Person(page.v, r.Person)
		if person.NodeID != 0 && page.names.Known(person.Current(page.v)) {
			name = past.Show(page.v, page.names, person)
		}
		page.persons[r.Person] = name
	}
	if name == "" {
		return page.consumers.show(page.v, page.names, daily.WhoseRecord(page.v, s, r))
	}
	return name
}
