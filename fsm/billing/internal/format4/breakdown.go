package format4

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
)

// A bill has the usage of a month, during which the funds may change. Its breakdown therefore divides the
// usage into parts, one for each set of funds. Usage joins a part when it is counted and stays there,
// and each part has its own asset, payments and debt. See docs/adr/0047-items-and-postings.md.

const (
	// maxParts is how many parts with funds a bill has. Further usage stays due.
	maxParts = 256
)

// Breakdown divides a bill into parts by their funds, and records how each part was paid.
type Breakdown struct {
	Key   schema.BillKey
	Parts []FundedPart
	// Segments say which part has the gauges and intervals from a time on. They are decided up to Sealed.
	Segments []Segment
	Sealed   int64
	// Known is when the first gauge was counted. The segments before it use the funds as they were then.
	Known int64
	// Refunds are payments that have to be returned, and have not been yet.
	Refunds []Refund
	// StaleMaxima says that the parts have to get their maxima from the records again.
	StaleMaxima bool
	// WhyWrittenOff is the reason for the latest write-off.
	WhyWrittenOff string
}

func (b *Breakdown) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.With(b.Key.Fields), &b.Parts, schema.MaxStored, (*FundedPart).fields)
	f = kv.List(f, &b.Segments, schema.MaxStored, func(one *Segment, f kv.Fields) kv.Fields { return f.Int(&one.from).Uint32(&one.Part) })
	return kv.List(f.Int(&b.Sealed, &b.Known).Bool(&b.StaleMaxima).Text(&b.WhyWrittenOff), &b.Refunds, schema.MaxStored, (*Refund).fields)
}

// Breakdowns has a row for each bill that has changed since format 4.
var Breakdowns = kv.NewTable(&schema.Tables, "usage/sheet", (*Breakdown).fields, func(s Breakdown) schema.BillKey { return s.Key }, 0).Filtered()

// FundedPart is the usage of a bill that has the same funds.
type FundedPart struct {
	Funds funds.Snapshot
	// Inherited marks what was counted before format 4. Its funds list no allocations.
	Inherited bool
	// Used spans the times of its usage.
	Used schema.TimeRange
	// quantities lack the time of the last segment, which is still growing.
	quantities []bill.LineQuantity
	// carried is the credit that it received from negative parts, or gave to others if it is negative.
	carried *big.Int
	// Coverages has one coverage for each account of a payer with shares, and else a single one.
	Coverages []Coverage
	// paidLater are the payers that have paid for only some of its usage, with their periods at that time.
	paidLater []DatedAccounts
}

func (p *FundedPart) fields(f kv.Fields) kv.Fields {
	f = f.With(p.Funds.Fields).Bool(&p.Inherited).Int(&p.Used.First, &p.Used.Last)
	f = kv.List(f, &p.quantities, schema.MaxStored, func(q *bill.LineQuantity, f kv.Fields) kv.Fields {
		return schema.BigField(&q.Quantity, f.Text(&q.Metric).Uint32(&q.Revision).Int(&q.Late))
	})
	f = kv.List(schema.BigField(&p.carried, f), &p.Coverages, project.MaxPaying, (*Coverage).fields)
	return kv.List(f, &p.paidLater, schema.MaxStored, (*DatedAccounts).fields)
}

// Has reports whether the part takes usage with these funds. A change of the budget does not matter.
func (p *FundedPart) Has(snapshot *funds.Snapshot) bool {
	own := &p.Funds
	return !p.Inherited && own.Project == snapshot.Project && own.Tariff == snapshot.Tariff && slices.Equal(own.Allocations, snapshot.Allocations) &&
		slices.Equal(own.Accounts, snapshot.Accounts) && slices.Equal(own.Shares, snapshot.Shares)
}

// PartFor returns the position of the part with these funds, after adding usage in a period to its range.
func (b *Breakdown) PartFor(snapshot funds.Snapshot, used schema.TimeRange) uint32 {
	i := b.findPart(snapshot, used)
	b.addUsage(i, used)
	return i
}

// findPart is PartFor, but uses the period only for a new part.
func (b *Breakdown) findPart(snapshot funds.Snapshot, used schema.TimeRange) uint32 {
	i := slices.IndexFunc(b.Parts, func(p FundedPart) bool { return p.Has(&snapshot) })
	if i < 0 && len(b.Parts) >= maxParts && !snapshot.IsEmpty() {
		return b.findPart(funds.Snapshot{Project: snapshot.Project, Tariff: snapshot.Tariff, Scale: snapshot.Scale}, used)
	}
	if i < 0 {
		i = len(b.Parts)
		b.Parts = append(b.Parts, FundedPart{Used: used})
		b.Parts[i].SetFunds(snapshot)
	}
	return uint32(i)
}

// addUsage widens the range of a part. Time in which nothing accrued does not count, or the part would
// seem older than it is.
func (b *Breakdown) addUsage(i uint32, used schema.TimeRange) {
	p := &b.Parts[i]
	accrues := len(b.Segments) > 0 && b.Segments[len(b.Segments)-1].Part == i
	if len(p.quantities) == 0 && p.Funds.IsCharged() && !p.Inherited && !accrues {
		p.Used = used
	}
	p.widen(used)
}

// SetFunds may only be called while the part has no payments.
func (p *FundedPart) SetFunds(snapshot funds.Snapshot) {
	p.Funds, p.Coverages = snapshot, make([]Coverage, max(1, len(snapshot.Shares)))
}

func (p *FundedPart) widen(used schema.TimeRange) {
	p.Used = schema.TimeRange{First: min(p.Used.First, used.First), Last: max(p.Used.Last, used.Last)}
}

func (p *FundedPart) position(line bill.LineID) int {
	return slices.IndexFunc(p.quantities, func(q bill.LineQuantity) bool { return q.LineID == line })
}

func (p *FundedPart) quantity(line bill.LineID) *big.Int {
	if i := p.position(line); i >= 0 {
		return p.quantities[i].Quantity
	}
	return new(big.Int)
}

func (p *FundedPart) add(line bill.LineID, n *big.Int) {
	if i := p.position(line); i >= 0 {
		p.quantities[i].Quantity = schema.Add(p.quantities[i].Quantity, n)
	} else {
		p.quantities = append(p.quantities, bill.LineQuantity{LineID: line, Quantity: n})
	}
}

// stored returns how much of a line the parts have on record.
func (b *Breakdown) stored(line bill.LineID) *big.Int {
	sum := new(big.Int)
	for i := range b.Parts {
		sum.Add(sum, b.Parts[i].quantity(line))
	}
	return sum
}

// OldestFirst returns the positions of the charged parts, in the order of their usage.
func (breakdown *Breakdown) OldestFirst() (order []int) {
	for i := range breakdown.Parts {
		if breakdown.Parts[i].Funds.IsCharged() {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(breakdown.Parts[a].Used.First, breakdown.Parts[b].Used.First) })
	return order
}

// Clone returns a breakdown that can be changed without changing the stored one.
func (b Breakdown) Clone() Breakdown {
	b.Parts, b.Segments, b.Refunds = slices.Clone(b.Parts), slices.Clone(b.Segments), slices.Clone(b.Refunds)
	for i := range b.Parts {
		p := &b.Parts[i]
		p.quantities, p.Coverages = slices.Clone(p.quantities), slices.Clone(p.Coverages)
		for j := range p.Coverages {
			p.Coverages[j] = slices.Clone(p.Coverages[j])
		}
	}
	return b
}

// Payments returns the payments of the breakdown, including those that wait for their refund.
func (b *Breakdown) Payments() (all []bill.Payment) {
	for _, p := range b.Parts {
		for _, c := range p.Coverages {
			for _, e := range c {
				if e.Kind == bill.Paid {
					all = append(all, bill.Payment{Bill: b.Key, PaidBy: e.PaidBy, Asset: p.Funds.Asset, Amount: e.Amount})
				}
			}
		}
	}
	for _, r := range b.Refunds {
		all = append(all, bill.Payment{Bill: b.Key, PaidBy: r.PaidBy, Asset: r.Asset, Amount: r.Amount})
	}
	return all
}

// PaidByShare returns what was paid of each share of the part.
func (p *FundedPart) PaidByShare() (paid schema.Amounts) {
	for _, c := range p.Coverages {
		paid = append(paid, c.Total(bill.Paid))
	}
	return paid
}

// HasUncharged reports whether some of the bill's usage is free.
func (b *Breakdown) HasUncharged() bool {
	return slices.ContainsFunc(b.Parts, func(p FundedPart) bool { return !p.Funds.IsCharged() })
}

// HasLinesOf reports whether the part already has a quantity for each sum and max of a record.
func (p *FundedPart) HasLinesOf(r *bill.Record, version *priceplan.Version) bool {
	return !slices.ContainsFunc(version.Metrics, func(m priceplan.Metric) bool { return !m.IsContinuous() && p.position(r.LineOf(&m)) < 0 })
}

// AddRecord adds to a record's part by how much it raised a sum or a max. A max belongs to the first
// usage that reached it, so a record that is earlier than that of another part makes the maxima stale.
func (b *Breakdown) AddRecord(r *bill.Record, m *priceplan.Metric, raised *big.Int, merged bool) {
	b.Parts[r.Part].add(r.LineOf(m), raised)
	for i := range b.Parts {
		if m.Function == priceplan.Maximum && i != int(r.Part) && (merged || b.Parts[i].Used.Last > r.Key.End) {
			b.StaleMaxima = true
		}
	}
}

var _ = facts.Ignore(schema.ChargesReason, Breakdowns)
