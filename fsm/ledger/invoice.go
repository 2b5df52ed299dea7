package ledger

import (
	"strconv"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Limits of invoices.
const (
	// MaxInvoiceLines is how many lines an invoice has.
	MaxInvoiceLines = 256
	// MaxLineDescription is in bytes.
	MaxLineDescription = 256
)

// invoice is what an invoice demands, and what became of it.
type invoice struct {
	name                string
	receivable, revenue command.ID
	asset               string
	// total is the sum of the lines. Of paid, refunded went back.
	total, paid, credited, refunded money.Amount
	// due is the log time in nanoseconds from which on it is overdue; 0 is never.
	due  int64
	void bool
	// version counts the steps that changed it, the one that made it included.
	version uint64
}

func (i *invoice) fields(f kv.Fields) kv.Fields {
	f = f.Text(&i.name).With(i.receivable.Fields, i.revenue.Fields).Text(&i.asset)
	f = f.Amount(&i.total, &i.paid, &i.credited).Int(&i.due).Bool(&i.void).Uint(&i.version)
	if f.End(i.refunded.IsZero()) { // as in format 1
		return f
	}
	return f.Amount(&i.refunded)
}

var invoices = kv.NewTable(&Schema, "ledger/invoice", (*invoice).fields,
	func(i invoice) kv.StringKey { return kv.StringKey(i.name) }, 0)

func mustInvoice(r kv.Reader, name string) invoice {
	i, ok := invoices.Get(r, kv.StringKey(name))
	if !ok {
		panic("ledger: a document without its invoice: " + name)
	}
	return i
}

const (
	overdueState  = "overdue"
	paidState     = "paid"
	creditedState = "credited"
	voidState     = "void"
)

// state says where the invoice stands at the log time. One of which a part was paid
// and the rest credited is paid.
func (i *invoice) state(now int64) string {
	isOpen := !i.open().IsZero()
	switch {
	case i.void:
		return voidState
	case isOpen && i.due != 0 && i.due <= now:
		return overdueState
	case isOpen:
		return openState
	case i.kept().IsZero():
		return creditedState
	}
	return paidState
}

// kept is what was paid and did not go back.
func (i *invoice) kept() money.Amount {
	return i.less(i.paid, i.refunded)
}

// demanded is what is to be paid in all.
func (i *invoice) demanded() money.Amount {
	return i.less(i.total, i.credited)
}

func (i *invoice) less(of, part money.Amount) money.Amount {
	left, ok := of.Sub(part)
	if !ok {
		panic("ledger: more was refunded of invoice " + i.name + " than was paid, or more credited than it demands")
	}
	return left
}

// open is what is still to be paid.
func (i *invoice) open() money.Amount { return beyond(i.demanded(), i.kept()) }

// overpaid is what was kept and is not demanded any more.
func (i *invoice) overpaid() money.Amount { return beyond(i.kept(), i.demanded()) }

// beyond gives by how much a is more than b; if it is not, nothing.
func beyond(a, b money.Amount) money.Amount {
	if a.Cmp(b) <= 0 {
		return money.Amount{}
	}
	more, _ := a.Sub(b)
	return more
}

func checkIssueInvoice(s *pb.IssueInvoice) error {
	if err := namedAccount("receivable", s.Receivable); err != nil {
		return err
	}
	if err := namedAccount("revenue", s.Revenue); err != nil {
		return err
	}
	if err := checkPayer(s.Payer); err != nil {
		return err
	}
	if n := len(s.Lines); n < 1 || n > MaxInvoiceLines {
		return fault.Invalid.New("%d lines: an invoice has 1 to %d", n, MaxInvoiceLines)
	}
	for at, line := range s.Lines {
		if err := checkText("description", line.Description, 1, MaxLineDescription); err != nil {
			return fault.In(inLine(at), err)
		}
		if err := checkAmount(inLine(at), line.Amount); err != nil {
			return err
		}
	}
	if s.DueUnixNanos < 0 {
		return fault.Invalid.New("it is due before 1970")
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// checkPayer refuses what names neither a principal nor an account. It may be empty.
func checkPayer(s string) error {
	if s == "" {
		return nil
	}
	p, err := path.Parse(s)
	if err == nil && !identity.IsPrincipalPath(p) && (!Accounts.Covers(p) || p == Accounts) {
		err = fault.Invalid.New("%s is neither a principal nor an account", p)
	}
	return fault.In("payer", err)
}

func inLine(at int) string { return "line " + strconv.Itoa(at) }

// issueInvoice demands payment.
func (o *operation) issueInvoice(s *pb.IssueInvoice) (stepResult, error) {
	if err := o.maySpend(s.Receivable); err != nil {
		return stepResult{}, fault.In("receivable", err)
	}
	receivable, err := o.visibleAccount(s.Receivable)
	if err != nil {
		return stepResult{}, fault.In("receivable", err)
	}
	revenue, err := o.visibleAccount(s.Revenue)
	if err != nil {
		return stepResult{}, fault.In("revenue", err)
	}
	if err := checkParties("", []*bookAccount{receivable}, []*bookAccount{revenue}); err != nil {
		return stepResult{}, err
	}
	parts, total, err := sumOf(receivable, s.Lines)
	if err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpen(receivable, revenue); err != nil {
		return stepResult{}, err
	}
	if err := o.setEffectiveTime(s.EffectiveUnixNanos); err != nil {
		return stepResult{}, err
	}
	o.current.document, o.current.description = s.Id, s.Description
	if err := o.pay(transferred, receivable, revenue, total); err != nil {
		return stepResult{}, err
	}
	i := invoice{
		name: s.Id, receivable: receivable.id, revenue: revenue.id, asset: receivable.asset,
		total: total, due: s.DueUnixNanos, version: 1,
	}
	invoices.Insert(o.tx.Tx, i)
	at, ok := i.deadline()
	keepDeadline(o.tx, at, ok)
	hash := o.file(o.invoiceTerms(&i, s, receivable, revenue, parts))
	return stepResult{amount: total.Format(receivable.bookAsset.scale), hash: hash}, nil
}

// sumOf reads the amounts of the lines, and gives their sum too, which is more than
// nothing.
func sumOf(acct *bookAccount, all []*pb.InvoiceLine) (parts []money.Amount, total money.Amount, err error) {
	for at, line := range all {
		amount, err := parseFor(acct, "amount", line.Amount)
		if err != nil {
			return nil, total, fault.In(inLine(at), err)
		}
		if !grow(&total, amount) {
			return nil, total, fault.Invalid.New("the lines overflow: together they are at most %s %s", money.Max.Format(acct.bookAsset.scale), acct.asset)
		}
		parts = append(parts, amount)
	}
	if total.IsZero() {
		return nil, total, fault.Invalid.New("the lines are nothing together, they must be more")
	}
	return parts, total, nil
}
