package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func checkPayInvoice(s *pb.PayInvoice) error {
	if err := CheckID(s.Invoice); err != nil {
		return fault.In("invoice", err)
	}
	if err := checkHash(s.Hash); err != nil {
		return err
	}
	if err := checkAccountField("debit", s.Debit); err != nil {
		return err
	}
	if err := checkPositiveIfGiven("amount", s.Amount); err != nil {
		return err
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// payInvoice pays all or part of an invoice. Knowing its hash proves that the caller has seen it, so no
// other access to the invoice is required.
func (o *operation) payInvoice(s *pb.PayInvoice) (stepResult, error) {
	d, ok := o.findDocument(s.Invoice)
	if !ok || d.hash != s.Hash && !o.related().toDocument(&d) {
		return stepResult{}, noDocument(s.Invoice)
	}
	if err := o.maySpend(s.Debit); err != nil {
		return stepResult{}, fault.In("debit", err)
	}
	if err := d.mustHaveKind(invoiceDocument); err != nil {
		return stepResult{}, err
	}
	i := mustInvoice(o.tx, d.name)
	debit, err := o.visibleAccount(s.Debit)
	if err != nil {
		return stepResult{}, fault.In("debit", err)
	}
	m := invoiceMove{
		document: &d, debit: debit, credit: o.accountByID(i.receivable), requested: s.Amount, limit: i.outstanding(), effective: s.EffectiveUnixNanos, hash: s.Hash,
	}
	if o.isRedactedHash(&d, s.Hash) {
		m.hash = d.hash
	}
	amount, err := o.applyInvoiceMove(&i, &m, s.Description)
	if err != nil {
		return stepResult{}, err
	}
	i.paid, _ = i.paid.Add(amount)
	return o.updateInvoice(&i, amount)
}

// redactedHashFormat is the first format in which a payment accepts the hash of the redacted invoice. The
// payer then needs no copy of the original.
const redactedHashFormat = 6

// isRedactedHash reports whether the hash matches the document as redacted for the caller.
func (o *operation) isRedactedHash(d *document, hash string) bool {
	if o.tx.Format < redactedHashFormat || hash == d.hash {
		return false
	}
	return hash == newRedactor(o.tx, &o.tx.Caller, o.tx.Time).hash(d.name, d.hash)
}

func checkCreditInvoice(s *pb.CreditInvoice) error {
	if err := CheckID(s.Invoice); err != nil {
		return fault.In("invoice", err)
	}
	if s.Amount == "" {
		return fault.Invalid.New("amount: the amount to credit is required")
	}
	if err := checkPositive("amount", s.Amount); err != nil {
		return err
	}
	if err := checkText("description", s.Description, 1, MaxDescription); err != nil {
		return err
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// creditInvoice applies a credit note, which reduces the amount owed. From format 2, it can cover money
// that was already paid, which leaves the invoice overpaid.
func (o *operation) creditInvoice(s *pb.CreditInvoice) (stepResult, error) {
	d, i, err := o.ownInvoice(s.Invoice)
	if err != nil {
		return stepResult{}, err
	}
	m := invoiceMove{
		document: &d, debit: o.accountByID(i.revenue), credit: o.accountByID(i.receivable), requested: s.Amount, limit: i.outstanding(), effective: s.EffectiveUnixNanos,
	}
	if o.tx.Format >= 2 {
		m.limit, m.allowPaid = i.netTotal(), true
	}
	amount, err := o.applyInvoiceMove(&i, &m, s.Description)
	if err != nil {
		return stepResult{}, err
	}
	i.credited, _ = i.credited.Add(amount)
	return o.updateInvoice(&i, amount)
}

func checkVoidInvoice(s *pb.VoidInvoice) error {
	if err := CheckID(s.Invoice); err != nil {
		return fault.In("invoice", err)
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// voidInvoice cancels an invoice by crediting its total.
func (o *operation) voidInvoice(s *pb.VoidInvoice) (stepResult, error) {
	d, i, err := o.ownInvoice(s.Invoice)
	if err != nil {
		return stepResult{}, err
	}
	m := invoiceMove{document: &d, debit: o.accountByID(i.revenue), credit: o.accountByID(i.receivable), limit: i.outstanding(), effective: s.EffectiveUnixNanos, voids: true}
	amount, err := o.applyInvoiceMove(&i, &m, s.Description)
	if err != nil {
		return stepResult{}, err
	}
	i.credited, i.void = amount, true
	return o.updateInvoice(&i, amount)
}

// ownInvoice returns an invoice if the caller has Spend on its revenue account.
func (o *operation) ownInvoice(name string) (d document, i invoice, err error) {
	if d, err = o.visibleDocument(name); err != nil {
		return d, i, err
	}
	if err := d.mustHaveKind(invoiceDocument); err != nil {
		return d, i, err
	}
	i = mustInvoice(o.tx, d.name)
	return d, i, o.mayOnDocumentAccount(&d, command.Spend, accountOf(o.tx, i.revenue).path)
}

// invoiceMove describes the transfer that pays, credits or voids an invoice.
type invoiceMove struct {
	document      *document
	debit, credit *bookAccount
	// requested is the amount in the step. If it is empty, the limit is used.
	requested string
	limit     money.Amount
	effective int64
	// hash is the document hash that the caller expects. It is not checked if empty.
	hash string
	// voids requires that the invoice's total is still outstanding.
	voids bool
	// allowPaid also accepts an invoice that is fully paid.
	allowPaid bool
}

// applyInvoiceMove checks a move, writes its journal entry, and returns the amount.
func (o *operation) applyInvoiceMove(i *invoice, m *invoiceMove, description string) (money.Amount, error) {
	if err := checkParties("", []*bookAccount{m.debit}, []*bookAccount{m.credit}); err != nil {
		return money.Amount{}, err
	}
	amount := m.limit
	if m.requested != "" {
		var err error
		if amount, err = parseFor(m.debit, "amount", m.requested); err != nil {
			return money.Amount{}, err
		}
	}
	if err := mustBeOpen(m.debit, m.credit); err != nil {
		return money.Amount{}, err
	}
	if err := o.mustBePayable(i, m); err != nil {
		return money.Amount{}, err
	}
	if err := o.setEffectiveTime(m.effective); err != nil {
		return money.Amount{}, err
	}
	if amount.Cmp(m.limit) > 0 {
		scale, limitText := m.debit.bookAsset.scale, fault.Phrasef("is outstanding")
		if m.allowPaid {
			limitText = fault.Phrasef("can still be credited")
		}
		return money.Amount{}, fault.Insufficient.New("only %[2]s %[3]s of invoice %[1]s %[4]s, but the amount is %[5]s", i.name, m.limit.Format(scale), i.asset, limitText, amount.Format(scale)).
			With("document", i.name)
	}
	o.current.document, o.current.description = i.name, description
	return amount, o.pay(transferred, m.debit, m.credit, amount)
}

// mustBePayable returns a conflict if the invoice has an unexpected hash, or its state does not allow
// the move.
func (o *operation) mustBePayable(i *invoice, m *invoiceMove) error {
	if m.hash != "" {
		if err := m.document.mustHaveHash(m.hash); err != nil {
			return err
		}
	}
	state := i.state(o.tx.Time)
	if m.allowPaid && state == paidState {
		return nil
	}
	if err := m.document.mustHaveState(state, openState, overdueState); err != nil {
		return err
	}
	if m.voids && i.outstanding() != i.total {
		scale := mustAsset(o.tx, i.asset).scale
		return fault.Conflict.New("cannot void invoice %s: %s %s has been paid and %s credited; credit the outstanding amount instead",
			i.name, i.netPaid().Format(scale), i.asset, i.credited.Format(scale)).With("document", i.name)
	}
	return nil
}

// refundPayment records a refund on the invoice that the refunded entry paid, if any.
func (o *operation) refundPayment(e *entry, amount money.Amount) {
	if i, ok := invoices.Get(o.tx, kv.StringKey(e.document)); ok {
		i.refunded, _ = i.refunded.Add(amount)
		o.updateInvoice(&i, amount)
	}
}

func (o *operation) updateInvoice(i *invoice, amount money.Amount) (stepResult, error) {
	i.version++
	invoices.Put(o.tx.Tx, *i)
	at, ok := i.deadline()
	updateDeadline(o.tx, at, ok)
	return stepResult{amount: amount.Format(mustAsset(o.tx, i.asset).scale)}, nil
}
