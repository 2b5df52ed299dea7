package funds

import (
	"cmp"
	"math/big"
	"slices"
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// MaxCredits is how many credits an item of a bill, or a capture, can be given.
const MaxCredits = 1000

// Credit says which of a project's charges for a resource and month a credit is for.
type Credit struct {
	// ID orders the credits. It is zero before format 6, and such a credit is not recorded.
	ID command.ID
	// Plan is empty for all plans.
	Plan string
	// Day is the result of CreditedDay, or 0 for the whole month.
	Day int64
	// Record is the only record that is credited, or zero.
	Record command.ID
	// Moves says that it goes to other charges if those that it covers fall. A credit of
	// everything, or for a record, falls with them instead.
	Moves bool
}

// Fields is its [kv.Layout].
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

// IsRecorded reports whether charges list the credit.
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
}

func (c *CapturedCredit) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(c.Credit.Fields), (*[]*big.Int)(&c.Refunds), schema.MaxStored, schema.BigField)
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

// Refund gives up to an amount of the credit to some sorted captures, latest first. If it returns an error, the
// command must be refused.
func (c Credit) Refund(tx *command.Tx, all []Capture, asset string, amount *big.Int, cause *posting.Cause) (refunds []*pb.Credited, err error) {
	for i := range slices.Backward(all) {
		one := &all[i]
		part := schema.Min(amount, one.Paid().Big())
		if one.Asset != asset || part.Sign() == 0 {
			continue
		}
		if len(one.Credits) >= MaxCredits {
			return nil, fault.Exhausted.New("a payment of %s already has %d credits, which is the limit: undo some", one.Purpose.Project.Path, MaxCredits)
		}
		if c.IsRecorded() {
			one.Credits = append(slices.Clip(one.Credits), CapturedCredit{c, one.apportion(part)})
		}
		more, err := one.Refund(tx, money.FromBig(part), cause)
		if err != nil {
			return nil, err
		}
		refunds = append(refunds, more...)
		amount = schema.Sub(amount, part)
	}
	return refunds, nil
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

// storeCredits leaves out those that are used up. The receiver keeps their positions.
func (c Capture) storeCredits(tx *command.Tx) {
	c.Credits = slices.DeleteFunc(slices.Clone(c.Credits), func(one CapturedCredit) bool { return one.Refunds.Sum().Sign() == 0 })
	Captures.Put(tx.Tx, c)
}

// othersFor returns the captures to which one of this capture's credits can move, and what they have paid.
func (c *Capture) othersFor(r kv.Reader, credit Credit) (others []Capture, paid *big.Int) {
	paid = new(big.Int)
	if !credit.Moves {
		return nil, paid
	}
	for _, other := range credit.CapturesFor(r, c.Purpose.Project.Born, c.Resource, c.Key.month) {
		if other.Key != c.Key && other.Asset == c.Asset {
			others = append(others, other)
			paid.Add(paid, other.Paid().Big())
		}
	}
	SortCaptures(others)
	return others, paid
}

// MovableCredit returns the most that MoveCredits can move.
func (c *Capture) MovableCredit(r kv.Reader) money.Amount {
	sum := new(big.Int)
	for _, credit := range slices.Backward(c.Credits) {
		_, paid := c.othersFor(r, credit.Credit)
		room := schema.AtLeastZero(schema.Sub(paid, sum))
		sum.Add(sum, schema.Min(room, credit.Refunds.Sum()))
	}
	return money.FromBig(sum)
}

// MoveCredits completes the refund of a job that the month's credits have already refunded in part: up to an amount
// of them goes to the month's other captures. It returns what is left of the amount.
func (c *Capture) MoveCredits(tx *command.Tx, amount money.Amount, cause *posting.Cause) (refunds []*pb.Credited, rest money.Amount, err error) {
	for i, credit := range slices.Backward(c.Credits) {
		if amount.IsZero() {
			break
		}
		others, paid := c.othersFor(tx, credit.Credit)
		part := schema.Min(amount.Big(), schema.Min(paid, credit.Refunds.Sum()))
		more, err := credit.Refund(tx, others, c.Asset, part, cause)
		if err != nil {
			return nil, amount, err
		}
		c.takeCredit(i, part)
		c.storeCredits(tx)
		refunds = append(refunds, more...)
		amount = schema.SubOrZero(amount, money.FromBig(part))
	}
	return refunds, amount, nil
}

// UndoCredit charges an amount of the capture's ith credit again. A capture cannot have a debt, so it returns an
// error if an account cannot pay, and the command must then be refused.
func (c *Capture) UndoCredit(tx *command.Tx, i int, amount *big.Int, cause *posting.Cause) error {
	c.Payments = slices.Clone(c.Payments)
	for j, part := range c.takeCredit(i, amount) {
		if part.Sign() == 0 {
			continue
		}
		if err := c.chargeAgain(tx, &c.Payments[j], money.FromBig(part), cause); err != nil {
			return err
		}
	}
	c.storeCredits(tx)
	return nil
}

func (c *Capture) chargeAgain(tx *command.Tx, p *CapturedPayment, amount money.Amount, cause *posting.Cause) error {
	allocation, isAllocation := AllocationOfAccount(tx, p.Account.ID)
	if isAllocation {
		allocation.Reclaim(tx, amount)
		allocation.Store(tx)
	}
	c.Refunds++
	step := c.Key.name + "/charge/" + schema.MonthName(c.Key.month) + "/" + strconv.FormatUint(c.Refunds, 10)
	areOpen := IsOpen(tx, p.Account) && IsOpen(tx, c.Payee)
	if !areOpen || ledger.PayInFull(tx, step, "Undone credit of "+c.describe(), p.Account.Path, c.Payee.Path, amount) != nil {
		name := acl.NamesFor(tx, &tx.Caller, tx.Time).Of(p.Account.Path)
		return fault.Insufficient.New("the credit cannot be taken back, because %s cannot pay %s %s for %s: "+
			"check its balance, and that neither it nor the revenue account is frozen", name, amount.Format(c.Scale), c.Asset, c.Purpose.Kind).With("path", name)
	}
	p.Amount = schema.AddAmounts(p.Amount, amount)
	if p.Of.Find(tx) != nil {
		BudgetAt(p.Of.Path, p.Month, c.Asset).SpendFrom(tx, p.Account, amount)
	}
	if isAllocation {
		allocation.UpdateFor(tx, cause)
	}
	ledger.Expense{Purpose: c.Purpose, Account: p.Account.Path, Asset: c.Asset, Amount: amount, Reason: cause.Reason}.Record(tx)
	cause.PostUnbilled(tx, posting.Posting{
		Kind: posting.Payment, UsageMonth: c.Key.month, Project: c.Purpose.Project, Resource: c.Purpose.Resource,
		Account: p.Account, Asset: c.Asset, Amount: amount.Big(), Reason: cause.Reason, Step: step,
	})
	return nil
}
