package usage

import (
	"iter"
	"slices"
	"strconv"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// capture is what a reservation, of jobs or of prepaid storage, paid for one month. It outlives its
// owner, so that the charge can still be credited and traced to its accounts.
type capture struct {
	key     captureKey
	purpose ledger.Purpose
	// resource is the Born of the purpose's resource.
	resource uint64
	payee    project.Paying
	asset    string
	scale    uint8
	payments []capturedPayment
	lastPaid int64
	// refunds numbers the ledger steps of its refunds.
	refunds uint64
}

func (c *capture) fields(f kv.Fields) kv.Fields {
	p := &c.purpose
	f = f.Text(&c.key.name).Int(&c.key.month)
	f = f.Text(&p.Kind).With(p.Project.Fields, p.Person.Fields).Path(&p.Resource).Text(&p.Plan)
	f = f.Uint(&c.resource).With(c.payee.Fields).Text(&c.asset).Uint8(&c.scale).Int(&c.lastPaid).Uint(&c.refunds)
	return kv.List(f, &c.payments, 2*maxAllocations, (*capturedPayment).fields)
}

// capturedPayment is what one account paid, less refunds.
type capturedPayment struct {
	account project.Paying
	// of is the project whose budget for a month the payment counts against. It is zero for an
	// allocation, and for an account that the caller named.
	of     tree.Ref
	month  int64
	amount money.Amount
}

func (p *capturedPayment) fields(f kv.Fields) kv.Fields {
	return f.With(p.account.Fields, p.of.Fields).Int(&p.month).Amount(&p.amount)
}

type captureKey struct {
	// name is that of the reservation.
	name  string
	month int64
}

// AppendKey implements kv.Key.
func (k captureKey) AppendKey(b []byte) []byte {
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
	captures = kv.NewTable(&Schema, "usage/capture", (*capture).fields, func(c capture) captureKey { return c.key }, 0).Filtered()

	capturesByProject = kv.NewIndex(&Schema, captures, "usage/capture_by_project",
		func(c capture, add func(projectMonth)) { add(projectMonth{c.purpose.Project.Born, c.key.month}) })
)

// capturesIn returns what a project paid in a month without a bill.
func capturesIn(r kv.Reader, project uint64, month int64) iter.Seq[capture] {
	return capturesByProject.Scan(r, projectMonth{project, month}, nil, false)
}

// record adds a payment to a reservation's capture for the month of a time, and to its project's statement.
// The receiver describes the reservation.
func (c capture) record(tx *command.Tx, usedAt int64, p capturedPayment) {
	if p.amount.IsZero() {
		return
	}
	c.add(tx, usedAt, p)
	if c.purpose.Project.Born != 0 {
		ledger.Expense{Purpose: c.purpose, Account: p.account.Path, Asset: c.asset, Amount: p.amount}.Record(tx)
	}
}

// add adds a payment to the capture of the month of a time.
func (c capture) add(tx *command.Tx, at int64, p capturedPayment) {
	c.key.month, _ = calendar.Month(at)
	if stored, ok := captures.Get(tx, c.key); ok {
		c = stored
	}
	c.payments, c.lastPaid = slices.Clone(c.payments), max(c.lastPaid, at)
	same := func(old capturedPayment) bool {
		return old.account == p.account && old.of == p.of && old.month == p.month
	}
	if i := slices.IndexFunc(c.payments, same); i >= 0 {
		c.payments[i].amount = schema.AddAmounts(c.payments[i].amount, p.amount)
	} else {
		c.payments = append(c.payments, p)
	}
	captures.Put(tx.Tx, c)
}

// paid returns what was paid, less refunds.
func (c *capture) paid() (sum money.Amount) {
	for _, p := range c.payments {
		sum = schema.AddAmounts(sum, p.amount)
	}
	return sum
}

// refund returns an amount, which is at most what was paid, to the accounts in proportion to their
// payments. If it returns an error, the command must be refused.
func (c *capture) refund(tx *command.Tx, amount money.Amount, reason string) (credits []*pb.Credited, err error) {
	c.payments = slices.Clone(c.payments)
	var weights schema.Amounts
	for _, p := range c.payments {
		weights = append(weights, p.amount.Big())
	}
	for i, share := range weights.Apportion(amount.Big()) {
		p, part := &c.payments[i], money.FromBig(share)
		if part.IsZero() {
			continue
		}
		to, ok := refundTarget(tx, p.account, p.of.Path, c.asset)
		if !ok {
			return nil, fault.Conflict.New("%s, which paid, is closed, and no payer can take the refund in its place", p.account.Path).With("path", string(p.account.Path))
		}
		c.refunds++
		step := c.key.name + "/refund/" + schema.MonthName(c.key.month) + "/" + strconv.FormatUint(c.refunds, 10)
		if moved := transferUpTo(tx, step, c.describeRefund(), c.payee, to, part); moved != part {
			return nil, fault.Insufficient.New("%s %s must move from %s to %s, but only %s can: check the balance, and that neither account is frozen or closed",
				part.Format(c.scale), c.asset, c.payee.Path, to.Path, moved.Format(c.scale)).With("path", string(c.payee.Path))
		}
		p.amount = schema.SubOrZero(p.amount, part)
		if p.of.Find(tx) != nil {
			budgetAt(p.of.Path, p.month, c.asset).unspend(tx, part)
		}
		updateAllocationOf(tx, p.account)
		if c.purpose.Project.Born != 0 {
			ledger.Expense{Purpose: c.purpose, Account: to.Path, Asset: c.asset, Refund: true, Amount: part, Reason: reason}.Record(tx)
		}
		credits = append(credits, &pb.Credited{Account: string(to.Path), Amount: part.Format(c.scale), Asset: c.asset})
	}
	captures.Put(tx.Tx, *c)
	return credits, nil
}

func (c *capture) describeRefund() string {
	text := "Refund of " + c.purpose.Kind + " in " + schema.MonthName(c.key.month)
	if c.purpose.Project.Path != "" {
		text += " for " + string(c.purpose.Project.Path)
	}
	return text + " on " + string(c.purpose.Resource)
}
