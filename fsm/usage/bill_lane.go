package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
)

// lane records how a cost was covered, in the order in which its usage was counted. The position of
// a record's cost in the lane therefore tells which payments paid for it. What the runs do not
// cover is due.
type lane []run

func (l *lane) fields(f kv.Fields) kv.Fields {
	return kv.List(f, (*[]run)(l), schema.MaxStored, (*run).fields)
}

// maxRuns is the length after which a lane adds a payment to an earlier one of the same account.
const maxRuns = 64

// runKind is stored.
type runKind uint8

const (
	paidRun runKind = iota
	writtenOffRun
	creditedRun
	// storedSharedRun is how a paidRun with a sharedBy is stored.
	storedSharedRun
	// gapRun is due: see bill_gap.go.
	gapRun
)

// run is a stretch of a cost that was covered in one way.
type run struct {
	kind runKind
	// paidBy is set for payments, and for some credits: see creditFor.
	paidBy
	// sharedBy identifies the later payer of which this payment is one share, or is 0.
	sharedBy uint64
	amount   *big.Int
}

func (r *run) fields(f kv.Fields) kv.Fields {
	kind := r.kind
	if r.sharedBy != 0 {
		kind = storedSharedRun
	}
	f = f.Uint8((*uint8)(&kind))
	if kind == storedSharedRun {
		f, kind = f.Uint(&r.sharedBy), paidRun
	}
	if f.Reading() {
		r.kind = kind
	}
	return schema.BigField(&r.amount, f.With(r.paidBy.fields))
}

func (r run) withAmount(amount *big.Int) run {
	r.amount = amount
	return r
}

// isLike reports whether two runs differ at most in their amounts.
func (r run) isLike(other run) bool { return r.withAmount(nil) == other.withAmount(nil) }

// paidBy is the origin of a payment.
type paidBy struct {
	account project.Paying
	// of is the project whose budget the payment counts against, if any.
	of tree.Ref
}

func (p *paidBy) fields(f kv.Fields) kv.Fields { return f.With(p.account.Fields, p.of.Fields) }

type refund struct {
	paidBy
	asset  string
	amount *big.Int
}

func (r *refund) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&r.amount, f.With(r.paidBy.fields).Text(&r.asset))
}

func (l lane) amounts() (all schema.Amounts) {
	for _, r := range l {
		all = append(all, r.amount)
	}
	return all
}

// covered returns the length of the lane, without its gaps.
func (l lane) covered() *big.Int { return schema.Sub(l.amounts().Sum(), l.total(gapRun)) }

func (l lane) total(kind runKind) *big.Int {
	sum := new(big.Int)
	for _, r := range l {
		if r.kind == kind {
			sum.Add(sum, r.amount)
		}
	}
	return sum
}

// cover adds a run to the end.
func (l *lane) cover(next run) {
	if next.amount.Sign() == 0 {
		return
	}
	for i := len(*l) - 1; i >= 0; i-- {
		if r := &(*l)[i]; r.isLike(next) {
			r.amount = schema.Add(r.amount, next.amount)
			return
		}
		if len(*l) < maxRuns {
			break
		}
	}
	*l = append(*l, next)
}

// remove takes an amount out of each run, and returns what it took, except gaps.
func (l *lane) remove(each schema.Amounts) (removed lane) {
	var kept lane
	for i, r := range *l {
		if r.kind != gapRun {
			removed.cover(r.withAmount(each[i]))
		}
		kept.cover(r.withAmount(schema.Sub(r.amount, each[i])))
	}
	*l = kept
	return removed
}

// stretch returns how much of each run covers the cost from one position to another.
func (l lane) stretch(from, to *big.Int) (each schema.Amounts) {
	start := new(big.Int)
	for _, r := range l {
		end := schema.Add(start, r.amount)
		each = append(each, schema.AtLeastZero(schema.Sub(schema.Min(end, to), schema.Max(start, from))))
		start = end
	}
	return each
}

// withoutCredits returns an amount for each run, with 0 for the credits. A credit is for its whole
// part, so it does not leave with the usage whose position it happens to have.
func (l lane) withoutCredits(each schema.Amounts) schema.Amounts {
	each = slices.Clone(each)
	for i, r := range l {
		if r.kind == creditedRun {
			each[i] = new(big.Int)
		}
	}
	return each
}

// removeLatest removes up to an amount from the runs of a kind, starting with the last.
func (l *lane) removeLatest(kind runKind, amount *big.Int) (removed lane) {
	each := make(schema.Amounts, len(*l))
	for i, r := range slices.Backward(*l) {
		each[i] = new(big.Int)
		if r.kind == kind {
			each[i] = schema.Min(amount, r.amount)
			amount = schema.Sub(amount, each[i])
		}
	}
	return l.remove(each)
}

// reduction is the reason for which a cost has fallen.
type reduction int

const (
	// lessUsage refunds the latest payments.
	lessUsage reduction = iota
	// lowerPrice refunds all payments in proportion.
	lowerPrice
	// movedUsage takes the end of the lane, with its credits, which follow the usage.
	movedUsage
)

// shorten makes the lane no longer than a cost. What was written off goes first, because it was never
// paid. Payments go next, and credits only if they exceed the cost.
func (l *lane) shorten(cost *big.Int, why reduction) (removed lane) {
	l.trimGaps(cost)
	excess := func() *big.Int { return schema.Sub(l.covered(), cost) }
	if excess().Sign() <= 0 {
		return nil
	}
	removed = l.removeLatest(writtenOffRun, excess())
	switch why {
	case lessUsage:
		removed = append(removed, l.removeLatest(paidRun, excess())...)
	case lowerPrice:
		payments := l.withoutCredits(l.amounts())
		removed = append(removed, l.remove(payments.Apportion(schema.Min(excess(), payments.Sum())))...)
	case movedUsage:
		removed = append(removed, l.remove(l.stretch(cost, l.covered()))...)
	}
	return append(removed, l.removeLatest(creditedRun, excess())...)
}
