package ledger

import (
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Limits of invoices.
const (
	// MaxInvoiceLines is the maximum number of lines in an invoice.
	MaxInvoiceLines = 256
	// MaxLineDescription is the maximum length of a line's description, in bytes.
	MaxLineDescription = 256
)

// invoice tracks the payment of an invoice, whose text is in the document with the same name.
//
// Issuing an invoice moves its total from the issuer's receivable account to the revenue account.
// Payments then go to the receivable account, and credit notes move money back to it from revenue.
type invoice struct {
	name                string
	receivable, revenue command.ID
	asset               string
	// total is the sum of the lines, and credited the sum of the credit notes. refunded is the part of
	// paid that was returned.
	total, paid, credited, refunded money.Amount
	// due is the log time at which the invoice becomes overdue, in nanoseconds, or 0 for never.
	due  int64
	void bool
	// version starts at 1, and increases with each step that changes the invoice.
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

// state returns the invoice's state at a log time. An invoice that was partly paid, with the rest
// credited, counts as paid.
func (i *invoice) state(now int64) string {
	isOpen := !i.outstanding().IsZero()
	switch {
	case i.void:
		return voidState
	case isOpen && i.due != 0 && i.due <= now:
		return overdueState
	case isOpen:
		return openState
	case i.netPaid().IsZero():
		return creditedState
	}
	return paidState
}

// netPaid returns the payments minus their refunds.
func (i *invoice) netPaid() money.Amount {
	return i.mustSubtract(i.paid, i.refunded)
}

// netTotal returns the total minus the credit notes.
func (i *invoice) netTotal() money.Amount {
	return i.mustSubtract(i.total, i.credited)
}

func (i *invoice) mustSubtract(amount, part money.Amount) money.Amount {
	left, ok := amount.Sub(part)
	if !ok {
		panic("ledger: more was refunded of invoice " + i.name + " than was paid, or more credited than it demands")
	}
	return left
}

// outstanding returns the amount that is still owed.
func (i *invoice) outstanding() money.Amount { return excessOver(i.netTotal(), i.netPaid()) }

// overpaid returns the amount paid in excess, which can result from a credit note after a payment.
func (i *invoice) overpaid() money.Amount { return excessOver(i.netPaid(), i.netTotal()) }

// excessOver returns the amount by which a exceeds b, or zero if it does not.
func excessOver(a, b money.Amount) money.Amount {
	if a.Cmp(b) <= 0 {
		return money.Amount{}
	}
	excess, _ := a.Sub(b)
	return excess
}

// checkIssueInvoice validates an IssueInvoice step without reading the state.
func checkIssueInvoice(s *pb.IssueInvoice) error {
	if err := checkAccountField("receivable", s.Receivable); err != nil {
		return err
	}
	if err := checkAccountField("revenue", s.Revenue); err != nil {
		return err
	}
	if err := checkPayer(s.Payer); err != nil {
		return err
	}
	if n := len(s.Lines); n < 1 || n > MaxInvoiceLines {
		return fault.Invalid.New("an invoice must have 1 to %[2]d lines, not %[1]d", n, MaxInvoiceLines)
	}
	for i, line := range s.Lines {
		if err := checkText("description", line.Description, 1, MaxLineDescription); err != nil {
			return fault.In(lineLabel(i), err)
		}
		if err := checkAmount(lineLabel(i), line.Amount); err != nil {
			return err
		}
	}
	if s.DueUnixNanos < 0 {
		return fault.Invalid.New("the due date must not be before 1970")
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// checkPayer validates the optional payer, which must be the path of a principal or an account.
func checkPayer(s string) error {
	if s == "" {
		return nil
	}
	p, err := path.Parse(s)
	if err != nil {
		return fault.In("payer", err)
	}
	isAccount := Accounts.Covers(p) && p != Accounts
	if !isAccount && !identity.IsPrincipalPath(p) {
		err = fault.Invalid.New("%s is neither a principal nor an account", p)
	}
	return fault.In("payer", err)
}

func lineLabel(index int) string { return "line " + strconv.Itoa(index) }

// issueInvoice books the invoice's total as revenue, and stores the invoice and its document. It
// requires Spend on the receivable account.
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
	lineAmounts, total, err := parseInvoiceLines(receivable, s.Lines)
	if err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpen(receivable, revenue); err != nil {
		return stepResult{}, err
	}
	if err := o.setEffectiveTime(s.EffectiveUnixNanos); err != nil {
		return stepResult{}, err
	}
	o.current.document = s.Id
	o.current.description = s.Description
	if err := o.pay(transferred, receivable, revenue, total); err != nil {
		return stepResult{}, err
	}
	inv := invoice{
		name: s.Id, receivable: receivable.id, revenue: revenue.id, asset: receivable.asset,
		total: total, due: s.DueUnixNanos, version: 1,
	}
	invoices.Insert(o.tx.Tx, inv)
	dueDate, hasDeadline := inv.deadline()
	updateDeadline(o.tx, dueDate, hasDeadline)
	hash := o.storeDocument(o.invoiceTerms(&inv, s, receivable, revenue, lineAmounts))
	return stepResult{amount: total.Format(receivable.bookAsset.scale), hash: hash}, nil
}

// parseInvoiceLines returns the amount of each line, and their total, which must be positive.
func parseInvoiceLines(acct *bookAccount, lines []*pb.InvoiceLine) (amounts []money.Amount, total money.Amount, err error) {
	for i, line := range lines {
		amount, err := parseFor(acct, "amount", line.Amount)
		if err != nil {
			return nil, total, fault.In(lineLabel(i), err)
		}
		if !tryAdd(&total, amount) {
			return nil, total, fault.Invalid.New("overflow: the total of the invoice's lines must not exceed %s %s", money.Max.Format(acct.bookAsset.scale), acct.asset)
		}
		amounts = append(amounts, amount)
	}
	if total.IsZero() {
		return nil, total, fault.Invalid.New("the total of the invoice's lines must be greater than zero")
	}
	return amounts, total, nil
}
