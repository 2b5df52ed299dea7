package ledger

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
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
	if err := namedAccount("debit", s.Debit); err != nil {
		return err
	}
	if err := checkPositiveIfGiven("amount", s.Amount); err != nil {
		return err
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// payInvoice pays of an invoice. Who knows its hash has seen it, and may pay
// without any other part in it.
func (o *operation) payInvoice(s *pb.PayInvoice) (stepResult, error) {
	d, ok := o.findDocument(s.Invoice)
	if !ok || d.hash != s.Hash && !o.related().toDocument(&d) {
		return stepResult{}, noDocument(s.Invoice)
	}
	if err := o.maySpend(s.Debit); err != nil {
		return stepResult{}, fault.In("debit", err)
	}
	if err := d.ofKind(invoiceDocument); err != nil {
		return stepResult{}, err
	}
	i := mustInvoice(o.tx, d.name)
	debit, err := o.visibleAccount(s.Debit)
	if err != nil {
		return stepResult{}, fault.In("debit", err)
	}
	m := invoiceMove{
		document: &d, debit: debit, credit: o.accountByID(i.receivable), asked: s.Amount, most: i.open(), effective: s.EffectiveUnixNanos, hash: s.Hash,
	}
	if o.isRedactedHash(&d, s.Hash) {
		m.hash = d.hash
	}
	amount, err := o.moveOf(&i, &m, s.Description)
	if err != nil {
		return stepResult{}, err
	}
	i.paid, _ = i.paid.Add(amount)
	return o.keepInvoice(&i, amount)
}

// redactedHashFormat is the format from which a payer who sees an invoice redacted can pay it without the file.
const redactedHashFormat = 6

// isRedactedHash reports whether a hash is that of the redacted text that the caller is shown.
func (o *operation) isRedactedHash(d *document, hash string) bool {
	if o.tx.Format < redactedHashFormat || hash == d.hash {
		return false
	}
	return hash == namesTo(o.tx, &o.tx.Caller, o.tx.Time).hash(d.name, d.hash)
}

func checkCreditInvoice(s *pb.CreditInvoice) error {
	if err := CheckID(s.Invoice); err != nil {
		return fault.In("invoice", err)
	}
	if s.Amount == "" {
		return fault.Invalid.New("amount: how much is taken back is missing")
	}
	if err := checkPositive("amount", s.Amount); err != nil {
		return err
	}
	if err := checkText("description", s.Description, 1, MaxDescription); err != nil {
		return err
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// creditInvoice takes back of what is demanded. Since format 2 it may have been paid, and
// is then overpaid.
func (o *operation) creditInvoice(s *pb.CreditInvoice) (stepResult, error) {
	d, i, err := o.ownInvoice(s.Invoice)
	if err != nil {
		return stepResult{}, err
	}
	m := invoiceMove{
		document: &d, debit: o.accountByID(i.revenue), credit: o.accountByID(i.receivable), asked: s.Amount, most: i.open(), effective: s.EffectiveUnixNanos,
	}
	if o.tx.Format >= 2 {
		m.most, m.paidToo = i.demanded(), true
	}
	amount, err := o.moveOf(&i, &m, s.Description)
	if err != nil {
		return stepResult{}, err
	}
	i.credited, _ = i.credited.Add(amount)
	return o.keepInvoice(&i, amount)
}

func checkVoidInvoice(s *pb.VoidInvoice) error {
	if err := CheckID(s.Invoice); err != nil {
		return fault.In("invoice", err)
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// voidInvoice takes back an invoice as a whole: all of it counts as credited.
func (o *operation) voidInvoice(s *pb.VoidInvoice) (stepResult, error) {
	d, i, err := o.ownInvoice(s.Invoice)
	if err != nil {
		return stepResult{}, err
	}
	m := invoiceMove{document: &d, debit: o.accountByID(i.revenue), credit: o.accountByID(i.receivable), most: i.open(), effective: s.EffectiveUnixNanos, whole: true}
	amount, err := o.moveOf(&i, &m, s.Description)
	if err != nil {
		return stepResult{}, err
	}
	i.credited, i.void = amount, true
	return o.keepInvoice(&i, amount)
}

// ownInvoice gives an invoice whose revenue the caller may Spend.
func (o *operation) ownInvoice(name string) (d document, i invoice, err error) {
	if d, err = o.visible(name); err != nil {
		return d, i, err
	}
	if err := d.ofKind(invoiceDocument); err != nil {
		return d, i, err
	}
	i = mustInvoice(o.tx, d.name)
	return d, i, o.mayFor(&d, command.Spend, accountOf(o.tx, i.revenue).path)
}

// invoiceMove is what pays or takes back of an invoice.
type invoiceMove struct {
	document      *document
	debit, credit *bookAccount
	// asked is how much; empty is most, which is as much as it can be.
	asked     string
	most      money.Amount
	effective int64
	// hash is what the caller has seen; empty is not asked for.
	hash string
	// whole is for what takes back the invoice before anything became of it.
	whole bool
	// paidToo is for what may be done with an invoice that is paid.
	paidToo bool
}

// moveOf makes the entry and gives its amount.
func (o *operation) moveOf(i *invoice, m *invoiceMove, description string) (money.Amount, error) {
	if err := checkParties("", []*bookAccount{m.debit}, []*bookAccount{m.credit}); err != nil {
		return money.Amount{}, err
	}
	amount := m.most
	if m.asked != "" {
		var err error
		if amount, err = parseFor(m.debit, "amount", m.asked); err != nil {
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
	if amount.Cmp(m.most) > 0 {
		scale, are := m.debit.bookAsset.scale, "are open"
		if m.paidToo {
			are = "can still be credited"
		}
		return money.Amount{}, fault.Insufficient.New("of invoice %s %s %s %s, %s is asked for", i.name, m.most.Format(scale), i.asset, are, amount.Format(scale)).
			With("document", i.name)
	}
	o.current.document, o.current.description = i.name, description
	return amount, o.pay(transferred, m.debit, m.credit, amount)
}

// mustBePayable refuses an invoice that is not the one the caller has seen, or that does
// not stand where it can be moved.
func (o *operation) mustBePayable(i *invoice, m *invoiceMove) error {
	if m.hash != "" {
		if err := m.document.sameHash(m.hash); err != nil {
			return err
		}
	}
	state := i.state(o.tx.Time)
	if m.paidToo && state == paidState {
		return nil
	}
	if err := m.document.mustBe(state, openState, overdueState); err != nil {
		return err
	}
	if m.whole && i.open() != i.total {
		scale := mustAsset(o.tx, i.asset).scale
		return fault.Conflict.New("of invoice %s %s %s were paid and %s credited: it cannot be void, credit what is open",
			i.name, i.kept().Format(scale), i.asset, i.credited.Format(scale)).With("document", i.name)
	}
	return nil
}

// refundPayment takes back of what was paid, if the entry paid an invoice.
func (o *operation) refundPayment(e *entry, amount money.Amount) {
	if i, ok := invoices.Get(o.tx, kv.StringKey(e.document)); ok {
		i.refunded, _ = i.refunded.Add(amount)
		o.keepInvoice(&i, amount)
	}
}

func (o *operation) keepInvoice(i *invoice, amount money.Amount) (stepResult, error) {
	i.version++
	invoices.Put(o.tx.Tx, *i)
	at, ok := i.deadline()
	keepDeadline(o.tx, at, ok)
	return stepResult{amount: amount.Format(mustAsset(o.tx, i.asset).scale)}, nil
}
