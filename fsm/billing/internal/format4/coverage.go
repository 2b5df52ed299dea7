package format4

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// Coverage records how a cost was covered, in the order in which its usage was counted. The position of
// a record's cost in the coverage therefore tells which payments paid for it. What the entries do not
// cover is due.
type Coverage []CoverageEntry

func (c *Coverage) fields(f kv.Fields) kv.Fields {
	return kv.List(f, (*[]CoverageEntry)(c), schema.MaxStored, (*CoverageEntry).fields)
}

// maxCoverageEntries is the length after which a coverage adds a payment to an earlier one of the same account.
const maxCoverageEntries = 64

// These kinds follow those of package bill.
const (
	// storedSharedKind is how a Paid entry with a SharedBy is stored.
	storedSharedKind = bill.Credited + 1 + iota
	// gapKind is due: see coverage_gap.go.
	gapKind
)

// CoverageEntry is a span of a cost that was covered in one way.
type CoverageEntry struct {
	Kind bill.CoverageKind
	// PaidBy is set for payments, and for some credits: see creditFor in package admin.
	bill.PaidBy
	// SharedBy identifies the later payer of which this payment is one share, or is 0.
	SharedBy uint64
	Amount   *big.Int
}

func (e *CoverageEntry) fields(f kv.Fields) kv.Fields {
	kind := e.Kind
	if e.SharedBy != 0 {
		kind = storedSharedKind
	}
	f = f.Uint8((*uint8)(&kind))
	if kind == storedSharedKind {
		f, kind = f.Uint(&e.SharedBy), bill.Paid
	}
	if f.Reading() {
		e.Kind = kind
	}
	return schema.BigField(&e.Amount, f.With(e.PaidBy.Fields))
}

func (e CoverageEntry) withAmount(amount *big.Int) CoverageEntry {
	e.Amount = amount
	return e
}

// isLike reports whether two entries differ at most in their amounts.
func (e CoverageEntry) isLike(other CoverageEntry) bool {
	return e.withAmount(nil) == other.withAmount(nil)
}

// Refund is a payment that has yet to be returned to its account.
type Refund struct {
	bill.PaidBy
	Asset  string
	Amount *big.Int
}

func (r *Refund) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&r.Amount, f.With(r.PaidBy.Fields).Text(&r.Asset))
}

func (c Coverage) amounts() (all schema.Amounts) {
	for _, e := range c {
		all = append(all, e.Amount)
	}
	return all
}

// covered returns the length of the coverage, without its gaps.
func (c Coverage) covered() *big.Int { return schema.Sub(c.amounts().Sum(), c.Total(gapKind)) }

// Total adds up the entries of a kind.
func (c Coverage) Total(kind bill.CoverageKind) *big.Int {
	sum := new(big.Int)
	for _, e := range c {
		if e.Kind == kind {
			sum.Add(sum, e.Amount)
		}
	}
	return sum
}

// Cover adds an entry to the end.
func (c *Coverage) Cover(next CoverageEntry) {
	if next.Amount.Sign() == 0 {
		return
	}
	for i := len(*c) - 1; i >= 0; i-- {
		if e := &(*c)[i]; e.isLike(next) {
			e.Amount = schema.Add(e.Amount, next.Amount)
			return
		}
		if len(*c) < maxCoverageEntries {
			break
		}
	}
	*c = append(*c, next)
}

// remove takes an amount out of each entry, and returns what it took, except gaps.
func (c *Coverage) remove(each schema.Amounts) (removed Coverage) {
	var kept Coverage
	for i, e := range *c {
		if e.Kind != gapKind {
			removed.Cover(e.withAmount(each[i]))
		}
		kept.Cover(e.withAmount(schema.Sub(e.Amount, each[i])))
	}
	*c = kept
	return removed
}

// overlap returns how much of each entry covers the cost from one position to another.
func (c Coverage) overlap(from, to *big.Int) (each schema.Amounts) {
	start := new(big.Int)
	for _, e := range c {
		end := schema.Add(start, e.Amount)
		each = append(each, schema.AtLeastZero(schema.Sub(schema.Min(end, to), schema.Max(start, from))))
		start = end
	}
	return each
}

// withoutCredits returns an amount for each entry, with 0 for the credits. A credit is for its whole
// part, so it does not leave with the usage whose position it happens to have.
func (c Coverage) withoutCredits(each schema.Amounts) schema.Amounts {
	each = slices.Clone(each)
	for i, e := range c {
		if e.Kind == bill.Credited {
			each[i] = new(big.Int)
		}
	}
	return each
}

// RemoveLatest removes up to an amount from the entries of a kind, starting with the last.
func (c *Coverage) RemoveLatest(kind bill.CoverageKind, amount *big.Int) (removed Coverage) {
	each := make(schema.Amounts, len(*c))
	for i, e := range slices.Backward(*c) {
		each[i] = new(big.Int)
		if e.Kind == kind {
			each[i] = schema.Min(amount, e.Amount)
			amount = schema.Sub(amount, each[i])
		}
	}
	return c.remove(each)
}

// Reduction is the reason for which a cost has fallen.
type Reduction int

const (
	// LessUsage refunds the latest payments.
	LessUsage Reduction = iota
	// LowerPrice refunds all payments in proportion.
	LowerPrice
	// movedUsage takes the end of the coverage, with its credits, which follow the usage.
	movedUsage
)

// shorten makes the coverage no longer than a cost. What was written off goes first, because it was never
// paid. Payments go next, and credits only if they exceed the cost.
func (c *Coverage) shorten(cost *big.Int, why Reduction) (removed Coverage) {
	c.trimGaps(cost)
	excess := func() *big.Int { return schema.Sub(c.covered(), cost) }
	if excess().Sign() <= 0 {
		return nil
	}
	removed = c.RemoveLatest(bill.WrittenOff, excess())
	switch why {
	case LessUsage:
		removed = append(removed, c.RemoveLatest(bill.Paid, excess())...)
	case LowerPrice:
		payments := c.withoutCredits(c.amounts())
		removed = append(removed, c.remove(payments.Apportion(schema.Min(excess(), payments.Sum())))...)
	case movedUsage:
		removed = append(removed, c.remove(c.overlap(cost, c.covered()))...)
	}
	return append(removed, c.RemoveLatest(bill.Credited, excess())...)
}
