package funds

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A credit gives back money that a project was charged. This file applies credits to captures, which record the
// payments that jobs and prepaid storage made without a bill.

// MaxCredits is how many credits an item of a bill, or a capture, can be given.
const MaxCredits = 1000

// Credit says which of a project's charges for a resource and month a credit is for.
type Credit struct {
	// ID orders the credits. It is zero before format 6, and the charges keep no record of such a credit.
	ID command.ID
	// Plan is empty for all plans.
	Plan string
	// Day is the result of CreditedDay, or 0 for the whole month.
	Day int64
	// Record is the only record that is credited, or zero.
	Record command.ID
	// Moves means that the credit moves to other charges if the charges that it covers are reduced. It is false for a
	// credit of all charges or of one record, which shrinks with its charges instead.
	Moves bool
}

// Fields implements [kv.Layout].
func (c *Credit) Fields(f kv.Fields) kv.Fields {
	return f.With(c.ID.Fields, c.Record.Fields).Text(&c.Plan).Int(&c.Day).Bool(&c.Moves)
}

// CreditedDay returns the last moment of the day of a time, or 0 for 0.
func CreditedDay(at int64) int64 {
	if at == 0 {
		return 0
	}
	return at - at%calendar.Day + calendar.Day - 1
}

// IsRecorded reports whether the charges that the credit covers keep a record of it.
func (c Credit) IsRecorded() bool { return c.ID != command.ID{} }

// IsForPlan reports whether the credit can cover the charges of a plan.
func (c Credit) IsForPlan(name string) bool { return c.Plan == "" || c.Plan == name }

// LatestFirst orders credits.
func LatestFirst(a, b Credit) int {
	return cmp.Or(cmp.Compare(b.ID.Index, a.ID.Index), cmp.Compare(b.ID.Counter, a.ID.Counter))
}

// CapturedCredit is what a credit has refunded of each of a capture's payments.
type CapturedCredit struct {
	Credit
	Refunds schema.Amounts
	// Unused is the part of the credit that found no other charge to move to when the purchase was refunded.
	Unused   money.Amount
	diverted []DivertedRefund
}

func (c *CapturedCredit) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.With(c.Credit.Fields), (*[]*big.Int)(&c.Refunds), schema.MaxStored, schema.BigField)
	return kv.List(f.Amount(&c.Unused), &c.diverted, schema.MaxStored, (*DivertedRefund).Fields)
}

// CapturesFor returns the captures of a project, resource and month that a credit can refund.
func (c Credit) CapturesFor(r kv.Reader, project, resource uint64, month int64) (found []Capture) {
	if c.Day != 0 { // captures are not divided by day
		return nil
	}
	for one := range CapturesIn(r, project, month) {
		if one.Resource == resource && c.IsForPlan(one.Purpose.Plan) {
			found = append(found, one)
		}
	}
	return found
}

// SortCaptures puts the latest payment last.
func SortCaptures(all []Capture) {
	slices.SortStableFunc(all, func(a, b Capture) int { return cmp.Compare(a.LastPaid, b.LastPaid) })
}

// Refund refunds up to amount from the captures, latest first, and returns the rest of the amount. The captures must be
// in the order of SortCaptures. It stops at the first error.
func (c Credit) Refund(tx *command.Tx, captures []Capture, asset string, amount *big.Int, cause *posting.Cause) (refunds []*pb.Credited, rest *big.Int, err error) {
	rest = amount
	for i := range slices.Backward(captures) {
		capture := &captures[i]
		part := schema.Min(rest, capture.Paid().Big())
		if capture.Asset != asset || part.Sign() == 0 || !c.IsForPlan(capture.Purpose.Plan) {
			continue
		}
		if len(capture.Credits) >= MaxCredits {
			return nil, rest, fault.Exhausted.New("cannot add a credit: a payment of %s has reached the limit of %d credits; undo some", capture.Purpose.Project.Path, MaxCredits)
		}
		given := CapturedCredit{Credit: c}
		more, err := capture.refund(tx, money.FromBig(part), cause, &given)
		if c.IsRecorded() {
			capture.Credits = append(slices.Clip(capture.Credits), given)
			capture.storeCredits(tx)
		}
		refunds = append(refunds, more...)
		rest = schema.Sub(rest, given.Refunds.Sum())
		if err != nil {
			return nil, rest, err
		}
	}
	return refunds, rest, nil
}

// takeCredit lowers the capture's ith credit, and returns each payment's part of the amount.
func (c *Capture) takeCredit(i int, amount *big.Int) schema.Amounts {
	c.Credits = slices.Clone(c.Credits)
	left := slices.Clone(c.Credits[i].Refunds)
	parts := left.Apportion(amount)
	for j, part := range parts {
		left[j] = schema.Sub(left[j], part)
	}
	c.Credits[i].Refunds = left
	return parts
}

// storeCredits stores the capture without the credits that are used up. The caller's copy keeps them, so that indexes
// into Credits stay valid.
func (c Capture) storeCredits(tx *command.Tx) {
	isUsedUp := func(one CapturedCredit) bool { return one.Refunds.Sum().Sign() == 0 && one.Unused.IsZero() }
	c.Credits = slices.DeleteFunc(slices.Clone(c.Credits), isUsedUp)
	Captures.Put(tx.Tx, c)
}

// Credited returns how much credits have refunded of the capture.
func (c *Capture) Credited() (sum money.Amount) {
	for _, credit := range c.Credits {
		sum = schema.AddAmounts(sum, money.FromBig(credit.Refunds.Sum()))
	}
	return sum
}

// MoveCredits completes the refund of a purchase whose payments have all been returned already. It removes up to amount
// of the capture's credits, latest first, and applies those with Moves to the month's other captures. It returns the
// part of amount that the credits did not cover.
func (c *Capture) MoveCredits(tx *command.Tx, amount money.Amount, cause *posting.Cause) (refunds []*pb.Credited, rest money.Amount, err error) {
	if amount.IsZero() || len(c.Credits) == 0 {
		return nil, amount, nil
	}
	others := Credit{}.CapturesFor(tx, c.Purpose.Project.NodeID, c.Resource, c.Key.month)
	SortCaptures(others)
	for i, credit := range slices.Backward(c.Credits) {
		part := schema.Min(amount.Big(), credit.Refunds.Sum())
		if part.Sign() == 0 {
			continue
		}
		c.takeCredit(i, part)
		amount = schema.SubOrZero(amount, money.FromBig(part))
		if credit.Moves {
			more, unused, err := credit.Refund(tx, others, c.Asset, part, cause)
			if err != nil {
				return nil, amount, err
			}
			refunds = append(refunds, more...)
			part = unused
			c.Credits[i].Unused = schema.AddAmounts(credit.Unused, money.FromBig(unused))
		}
		cause.PostUnbilled(tx, c.newPosting(posting.Credit, schema.Sub(nil, part), cause))
	}
	c.storeCredits(tx)
	return refunds, amount, nil
}

func (c *Capture) newPosting(kind posting.Kind, amount *big.Int, cause *posting.Cause) posting.Posting {
	return posting.Posting{
		Kind: kind, UsageMonth: c.Key.month, Project: c.Purpose.Project, Resource: c.Purpose.Resource,
		Asset: c.Asset, Amount: amount, Reason: cause.Reason,
	}
}
