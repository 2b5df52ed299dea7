package funds

import (
	"iter"
	"math/big"
	"slices"
	"strconv"

	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file records and refunds payments that are made without a bill. Jobs and prepaid storage reserve money in
// advance, and then pay from that reservation. A NodeID is the unique id of a node of the tree.

// Capture records what one reservation paid for one month. It outlives the jobs or the storage that it paid for, so
// that the charge can still be credited and traced to its accounts.
type Capture struct {
	Key     CaptureKey
	Purpose ledger.Purpose
	// Resource is the NodeID of the purpose's resource.
	Resource uint64
	Payee    project.Paying
	Asset    string
	Scale    uint8
	Payments []CapturedPayment
	LastPaid int64
	// Refunds counts the capture's refunds and undone credits, to give each a unique id in the ledger.
	Refunds uint64
	// Credits is empty before format 6.
	Credits []CapturedCredit
	// RoundedUpFrom is a copy of Purchase.RoundedUpFrom. It is zero before format 7.
	RoundedUpFrom money.Amount
}

func (c *Capture) fields(f kv.Fields) kv.Fields {
	p := &c.Purpose
	f = f.Text(&c.Key.name).Int(&c.Key.month)
	f = f.Text(&p.Kind).With(p.Project.Fields, p.Person.Fields).Path(&p.Resource).Text(&p.Plan)
	f = f.Uint(&c.Resource).With(c.Payee.Fields).Text(&c.Asset).Uint8(&c.Scale).Int(&c.LastPaid).Uint(&c.Refunds)
	f = kv.List(f, &c.Payments, 2*MaxAllocations, (*CapturedPayment).fields)
	if f.End(len(c.Credits) == 0 && c.RoundedUpFrom.IsZero()) {
		return f
	}
	f = kv.List(f, &c.Credits, MaxCredits, (*CapturedCredit).fields)
	if f.End(c.RoundedUpFrom.IsZero()) {
		return f
	}
	return f.Amount(&c.RoundedUpFrom)
}

// CapturedPayment is what one account paid, less refunds.
type CapturedPayment struct {
	Account project.Paying
	// Of is the project whose budget for a month the payment counts against. It is zero for an
	// allocation, and for an account that the caller named.
	Of     tree.Ref
	Month  int64
	Amount money.Amount
}

func (p *CapturedPayment) fields(f kv.Fields) kv.Fields {
	return f.With(p.Account.Fields, p.Of.Fields).Int(&p.Month).Amount(&p.Amount)
}

// CaptureKey names a reservation and a month.
type CaptureKey struct {
	// name is that of the reservation.
	name  string
	month int64
}

// AppendKey implements kv.Key.
func (k CaptureKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.StringKey(k.name).AppendKey(b), uint64(k.month))
}

type projectMonth struct {
	project uint64
	month   int64
}

// AppendKey implements kv.Key.
func (k projectMonth) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, k.project), uint64(k.month))
}

var (
	// Captures has the payments that were made without a bill.
	Captures = kv.NewTable(&schema.Tables, "usage/capture", (*Capture).fields, func(c Capture) CaptureKey { return c.Key }, 0).Filtered()

	capturesByProject = kv.NewIndex(&schema.Tables, Captures, "usage/capture_by_project",
		func(c Capture, add func(projectMonth)) { add(projectMonth{c.Purpose.Project.NodeID, c.Key.month}) })
)

// CapturesIn returns what a project paid in a month without a bill.
func CapturesIn(r kv.Reader, project uint64, month int64) iter.Seq[Capture] {
	return capturesByProject.Scan(r, projectMonth{project, month}, nil, false)
}

// record adds a payment to the reservation's capture for the month of usedAt, to the monthly accounting file, and to
// the project's statement. The receiver is a template that describes the reservation.
func (c Capture) record(tx *command.Tx, usedAt int64, p CapturedPayment) {
	if p.Amount.IsZero() {
		return
	}
	c.add(tx, usedAt, p)
	month, _ := calendar.Month(usedAt)
	var routine *posting.Cause
	routine.PostUnbilled(tx, posting.Posting{
		Kind: posting.Payment, UsageMonth: month, Project: c.Purpose.Project, Resource: c.Purpose.Resource,
		Account: p.Account, Asset: c.Asset, Amount: p.Amount.Big(),
	})
	if c.Purpose.Project.NodeID != 0 {
		ledger.Expense{Purpose: c.Purpose, Account: p.Account.Path, Asset: c.Asset, Amount: p.Amount}.Record(tx)
	}
}

// add adds a payment to the capture of the month of a time.
func (c Capture) add(tx *command.Tx, at int64, p CapturedPayment) {
	c.Key.month, _ = calendar.Month(at)
	if stored, ok := Captures.Get(tx, c.Key); ok {
		c = stored
	}
	c.Payments = slices.Clone(c.Payments)
	c.LastPaid = max(c.LastPaid, at)
	same := func(old CapturedPayment) bool {
		return old.Account == p.Account && old.Of == p.Of && old.Month == p.Month
	}
	if i := slices.IndexFunc(c.Payments, same); i >= 0 {
		c.Payments[i].Amount = schema.AddAmounts(c.Payments[i].Amount, p.Amount)
	} else {
		c.Payments = append(c.Payments, p)
	}
	Captures.Put(tx.Tx, c)
}

// Month returns the start of the month that was paid for.
func (c *Capture) Month() int64 { return c.Key.month }

// Paid returns what was paid, less refunds.
func (c *Capture) Paid() (sum money.Amount) {
	for _, p := range c.Payments {
		sum = schema.AddAmounts(sum, p.Amount)
	}
	return sum
}

// apportion divides an amount in proportion to the payments.
func (c *Capture) apportion(amount *big.Int) schema.Amounts {
	var weights schema.Amounts
	for _, p := range c.Payments {
		weights = append(weights, p.Amount.Big())
	}
	return weights.Apportion(amount)
}

// Refund returns an amount, which is at most what was paid, to the accounts in proportion to their
// payments. If it returns an error, the command must be refused.
func (c *Capture) Refund(tx *command.Tx, amount money.Amount, cause *posting.Cause) ([]*pb.Credited, error) {
	return c.refund(tx, amount, cause, &CapturedCredit{})
}

// refund implements Refund. It records in credit how much it has refunded of each payment, even if it then fails.
func (c *Capture) refund(tx *command.Tx, amount money.Amount, cause *posting.Cause, credit *CapturedCredit) (credits []*pb.Credited, err error) {
	for range c.Payments {
		credit.Refunds = append(credit.Refunds, new(big.Int))
	}
	c.Payments = slices.Clone(c.Payments)
	for i, share := range c.apportion(amount.Big()) {
		p, part := &c.Payments[i], money.FromBig(share)
		if part.IsZero() {
			continue
		}
		to, err := c.payBack(tx, cause, p, part)
		if err != nil {
			return nil, err
		}
		credit.Refunds[i] = share
		if to != p.Account {
			credit.diverted = append(credit.diverted, DivertedRefund{credit.ID, p.Account, to, part})
		}
		p.Amount = schema.SubOrZero(p.Amount, part)
		if p.Of.Find(tx) != nil {
			BudgetAt(p.Of.Path, p.Month, c.Asset).UnspendFrom(tx, p.Account, part)
		}
		if a, ok := AllocationOfAccount(tx, p.Account.ID); ok {
			a.UpdateFor(tx, cause)
		}
		if c.Purpose.Project.NodeID != 0 {
			ledger.Expense{
				Purpose: c.Purpose, Account: to.Path, Asset: c.Asset, Refund: true, Amount: part, Reason: cause.Reason,
			}.Record(tx)
		}
		credits = append(credits, &pb.Credited{Account: string(to.Path), Amount: part.Format(c.Scale), Asset: c.Asset})
	}
	Captures.Put(tx.Tx, *c)
	return credits, nil
}

// payBack refunds a part of a payment, and returns the account that received it, which may not be the one that paid.
func (c *Capture) payBack(tx *command.Tx, cause *posting.Cause, p *CapturedPayment, part money.Amount) (project.Paying, error) {
	c.Refunds++
	step := c.Key.name + "/refund/" + schema.MonthName(c.Key.month) + "/" + strconv.FormatUint(c.Refunds, 10)
	if tx.Format < posting.Format {
		return c.payBackFormat4(tx, step, p, part)
	}
	to, err := Refund(tx, cause, step, c.describeRefund(), c.Payee, p.Account, part)
	if err != nil {
		return to, err
	}
	cause.PostUnbilled(tx, posting.Posting{
		Kind: posting.Refund, UsageMonth: c.Key.month, Project: c.Purpose.Project, Resource: c.Purpose.Resource,
		Account: to, InPlaceOf: p.Account, Asset: c.Asset, Amount: schema.Sub(nil, part.Big()),
		Reason: cause.Reason, Jobs: cause.Jobs, Step: step,
	})
	return to, nil
}

func (c *Capture) describeRefund() string { return "Refund of " + c.describe() }

func (c *Capture) describe() string {
	text := c.Purpose.Kind + " in " + schema.MonthName(c.Key.month)
	if c.Purpose.Project.Path != "" {
		text += " for " + string(c.Purpose.Project.Path)
	}
	return text + " on " + string(c.Purpose.Resource)
}
