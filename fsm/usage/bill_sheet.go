package usage

import (
	"cmp"
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// A bill has the usage of a month, during which the funds may change. Its sheet therefore divides the
// usage into parts, one for each set of funds. Usage joins a part when it is counted and stays there,
// and each part has its own asset, payments and debt. See docs/adr/0036-one-way-to-pay.md.

const (
	// maxParts is how many parts with funds a bill has. Further usage stays due.
	maxParts = 256
)

type sheet struct {
	key   schema.BillKey
	parts []part
	// segments say which part has the gauges and intervals from a time on. They are decided up to sealed.
	segments []segment
	sealed   int64
	// known is when the first gauge was counted. The segments before it use the funds as they were then.
	known int64
	// refunds are payments that have to be returned, and have not been yet.
	refunds []refund
	// staleMaxima says that the parts have to get their maxima from the records again.
	staleMaxima bool
	// whyWrittenOff is the reason for the latest write-off.
	whyWrittenOff string
}

func (s *sheet) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.With(s.key.Fields), &s.parts, schema.MaxStored, (*part).fields)
	f = kv.List(f, &s.segments, schema.MaxStored, func(one *segment, f kv.Fields) kv.Fields { return f.Int(&one.from).Uint32(&one.part) })
	return kv.List(f.Int(&s.sealed, &s.known).Bool(&s.staleMaxima).Text(&s.whyWrittenOff), &s.refunds, schema.MaxStored, (*refund).fields)
}

var sheets = kv.NewTable(&Schema, "usage/sheet", (*sheet).fields, func(s sheet) schema.BillKey { return s.key }, 0).Filtered()

// part is the usage of a bill that has the same funds.
type part struct {
	funds funds.Snapshot
	// inherited marks what was counted before format 4. Its funds list no allocations.
	inherited bool
	// used spans the times of its usage.
	used schema.TimeRange
	// quantities lack the time of the last segment, which is still growing.
	quantities []lineQuantity
	// carried is the credit that it received from negative parts, or gave to others if it is negative.
	carried *big.Int
	// lanes has one lane for each account of a payer with shares, and else a single one.
	lanes []lane
	// paidLater are the payers that have paid for only some of its usage, with their periods at that time.
	paidLater []datedAccounts
}

func (p *part) fields(f kv.Fields) kv.Fields {
	f = f.With(p.funds.Fields).Bool(&p.inherited).Int(&p.used.First, &p.used.Last)
	f = kv.List(f, &p.quantities, schema.MaxStored, func(q *lineQuantity, f kv.Fields) kv.Fields {
		return schema.BigField(&q.n, f.Text(&q.metric).Uint32(&q.revision).Int(&q.late))
	})
	f = kv.List(schema.BigField(&p.carried, f), &p.lanes, project.MaxPaying, (*lane).fields)
	return kv.List(f, &p.paidLater, schema.MaxStored, (*datedAccounts).fields)
}

// has reports whether the part takes usage with these funds. A change of the budget does not matter.
func (p *part) has(snapshot *funds.Snapshot) bool {
	own := &p.funds
	return !p.inherited && own.Of == snapshot.Of && own.Tariff == snapshot.Tariff && slices.Equal(own.Allocations, snapshot.Allocations) &&
		slices.Equal(own.Accounts, snapshot.Accounts) && slices.Equal(own.Shares, snapshot.Shares)
}

// partFor returns the position of the part with these funds, after adding usage in a period to its range.
func (s *sheet) partFor(snapshot funds.Snapshot, used schema.TimeRange) uint32 {
	i := s.findPart(snapshot, used)
	s.addUsage(i, used)
	return i
}

// findPart is partFor, but uses the period only for a new part.
func (s *sheet) findPart(snapshot funds.Snapshot, used schema.TimeRange) uint32 {
	i := slices.IndexFunc(s.parts, func(p part) bool { return p.has(&snapshot) })
	if i < 0 && len(s.parts) >= maxParts && !snapshot.IsEmpty() {
		return s.findPart(funds.Snapshot{Of: snapshot.Of, Tariff: snapshot.Tariff, Scale: snapshot.Scale}, used)
	}
	if i < 0 {
		i = len(s.parts)
		s.parts = append(s.parts, part{used: used})
		s.parts[i].setFunds(snapshot)
	}
	return uint32(i)
}

// addUsage widens the range of a part. Time in which nothing accrued does not count, or the part would
// seem older than it is.
func (s *sheet) addUsage(i uint32, used schema.TimeRange) {
	p := &s.parts[i]
	accrues := len(s.segments) > 0 && s.segments[len(s.segments)-1].part == i
	if len(p.quantities) == 0 && p.funds.IsCharged() && !p.inherited && !accrues {
		p.used = used
	}
	p.widen(used)
}

// setFunds may only be called while the part has no payments.
func (p *part) setFunds(snapshot funds.Snapshot) {
	p.funds, p.lanes = snapshot, make([]lane, max(1, len(snapshot.Shares)))
}

func (p *part) widen(used schema.TimeRange) {
	p.used = schema.TimeRange{First: min(p.used.First, used.First), Last: max(p.used.Last, used.Last)}
}

func (p *part) position(line lineOnBill) int {
	return slices.IndexFunc(p.quantities, func(q lineQuantity) bool { return q.lineOnBill == line })
}

func (p *part) quantity(line lineOnBill) *big.Int {
	if i := p.position(line); i >= 0 {
		return p.quantities[i].n
	}
	return new(big.Int)
}

func (p *part) add(line lineOnBill, n *big.Int) {
	if i := p.position(line); i >= 0 {
		p.quantities[i].n = schema.Add(p.quantities[i].n, n)
	} else {
		p.quantities = append(p.quantities, lineQuantity{line, n})
	}
}

// stored returns how much of a line the parts have on record.
func (s *sheet) stored(line lineOnBill) *big.Int {
	sum := new(big.Int)
	for i := range s.parts {
		sum.Add(sum, s.parts[i].quantity(line))
	}
	return sum
}

// oldestFirst returns the positions of the charged parts, in the order of their usage.
func (s *sheet) oldestFirst() (order []int) {
	for i := range s.parts {
		if s.parts[i].funds.IsCharged() {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(s.parts[a].used.First, s.parts[b].used.First) })
	return order
}

// clone returns a sheet that can be changed without changing the stored one.
func (s sheet) clone() sheet {
	s.parts, s.segments, s.refunds = slices.Clone(s.parts), slices.Clone(s.segments), slices.Clone(s.refunds)
	for i := range s.parts {
		p := &s.parts[i]
		p.quantities, p.lanes = slices.Clone(p.quantities), slices.Clone(p.lanes)
		for j := range p.lanes {
			p.lanes[j] = slices.Clone(p.lanes[j])
		}
	}
	return s
}

// billPayment is money that has left an account for a bill, and has not returned.
type billPayment struct {
	bill schema.BillKey
	paidBy
	asset  string
	amount *big.Int
}

// payments returns the payments of the sheet, including those that wait for their refund.
func (s *sheet) payments() (all []billPayment) {
	for _, p := range s.parts {
		for _, l := range p.lanes {
			for _, r := range l {
				if r.kind == paidRun {
					all = append(all, billPayment{s.key, r.paidBy, p.funds.Asset, r.amount})
				}
			}
		}
	}
	for _, r := range s.refunds {
		all = append(all, billPayment{s.key, r.paidBy, r.asset, r.amount})
	}
	return all
}

// billPayments returns the payments of all bills that have a sheet.
func billPayments(r kv.Reader) iter.Seq[billPayment] {
	return func(yield func(billPayment) bool) {
		for s := range sheets.All(r) {
			for _, p := range s.payments() {
				if !yield(p) {
					return
				}
			}
		}
	}
}
