package ledger

import (
	"crypto/sha256"
	"encoding/hex"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/proto/fault"
)

// This file verifies documents and refunds in two passes. While the verifier reads the journal,
// readDocumentEntry recomputes their amounts in tallies. Afterwards, readDocuments scans the stored records
// and compares them with the remaining tallies. The read methods check everything that they read, and pass
// each inconsistency to c.report instead of returning it as an error.

// documentTallies tracks cheques, invoices and refunded entries while the journal is read. To save
// memory, a tally is checked and dropped once no more entries are expected for it.
type documentTallies struct {
	cheques  map[string]*chequeTally
	invoices map[string]*invoiceTally
	refunds  map[command.ID]*money.Amount
	// The numbers of cheques, invoices and refunded entries whose tallies were dropped.
	spent, finished, refunded uint64
}

func newDocumentTallies() documentTallies {
	return documentTallies{
		cheques: make(map[string]*chequeTally), invoices: make(map[string]*invoiceTally), refunds: make(map[command.ID]*money.Amount),
	}
}

// chequeTally is a cheque's usage, recomputed from the journal.
type chequeTally struct {
	record *cheque
	used   uint32
	cashed money.Amount
}

// invoiceTally is an invoice's amounts, recomputed from the journal.
type invoiceTally struct {
	record                          *invoice
	total, paid, credited, refunded money.Amount
	steps                           uint64
}

// readDocumentEntry applies an entry to the tally of its cheque, invoice or refunded payment, if any.
func (c *verifier) readDocumentEntry(e *entry) {
	switch {
	case e.kind == refunded:
		c.tallyRefund(e)
	case e.document == "" || e.kind == exchanged:
	case e.kind == transferred || e.kind == reserved && e.hold == e.name:
		if cheque, ok := cheques.Get(c.v, kv.StringKey(e.document)); ok {
			c.tallyCashing(e, &cheque)
		} else if invoice, ok := invoices.Get(c.v, kv.StringKey(e.document)); ok {
			c.tallyInvoiceEntry(e, &invoice)
		} else {
			c.report("entry %s: it refers to document %s, which does not exist", e.id.String(), fault.Quote(e.document))
		}
	}
}

// tallyCashing checks an entry that cashes a cheque, and adds it to the cheque's tally.
func (c *verifier) tallyCashing(e *entry, record *cheque) {
	t, ok := c.documents.cheques[record.name]
	if !ok {
		t = &chequeTally{record: record}
		c.documents.cheques[record.name] = t
	}
	t.used++
	tryAdd(&t.cashed, e.amount)
	if e.debit != record.account || e.time >= record.expires {
		c.report("entry %s: it cashes cheque %s, which is drawn on another account or had expired", e.id.String(), fault.Quote(record.name))
	}
	if t.used >= record.uses || t.cashed.Cmp(record.ceiling) >= 0 {
		c.documents.spent++
		c.compareCheque(t)
		delete(c.documents.cheques, record.name)
	}
}

func (c *verifier) compareCheque(t *chequeTally) {
	record, scale := t.record, c.scaleOf(t.record.asset)
	if t.used != record.used || t.cashed != record.cashed {
		c.report("cheque %s: the journal shows %s cashed in %d uses, but its record has %s in %d", fault.Quote(record.name), t.cashed.Format(scale), t.used,
			record.cashed.Format(scale), record.used)
	}
	if t.used > record.uses || t.cashed.Cmp(record.ceiling) > 0 {
		c.report("cheque %s: %s was cashed in %d uses, which exceeds its limit of %s in %d uses", fault.Quote(record.name), t.cashed.Format(scale), t.used,
			record.ceiling.Format(scale), record.uses)
	}
	changes := 1 + uint64(record.used)
	if record.cancelled {
		changes++
	}
	if record.version != changes {
		c.report("cheque %s: it was changed by %d steps, but its stored version is %d", fault.Quote(record.name), changes, record.version)
	}
}

// tallyInvoiceEntry adds an entry to its invoice's tally, and checks that it uses the invoice's accounts.
func (c *verifier) tallyInvoiceEntry(e *entry, record *invoice) {
	t := c.invoiceTally(record)
	counter := &t.total
	switch s, _ := steps.Get(c.v, kv.StringKey(e.name)); s.kind {
	case "issue_invoice":
	case "pay_invoice":
		counter = &t.paid
	case "credit_invoice", "void_invoice":
		counter = &t.credited
	default:
		c.report("entry %s: step %s is not a kind of step that can change invoice %s", e.id.String(), fault.Quote(e.name), fault.Quote(record.name))
	}
	tryAdd(counter, e.amount)
	payer, payee := record.receivable, record.revenue
	if counter == &t.paid {
		payer, payee = e.debit, record.receivable
	} else if counter == &t.credited {
		payer, payee = payee, payer
	}
	if e.debit != payer || e.credit != payee {
		c.report("entry %s: its accounts do not match those of invoice %s", e.id.String(), fault.Quote(record.name))
	}
	c.countInvoiceStep(t)
}

func (c *verifier) invoiceTally(record *invoice) *invoiceTally {
	t, ok := c.documents.invoices[record.name]
	if !ok {
		t = &invoiceTally{record: record}
		c.documents.invoices[record.name] = t
	}
	return t
}

// countInvoiceStep counts a step that changed an invoice. After the last step, it checks the tally and
// drops it.
func (c *verifier) countInvoiceStep(t *invoiceTally) {
	t.steps++
	if t.steps == t.record.version {
		c.documents.finished++
		c.compareInvoice(t)
		delete(c.documents.invoices, t.record.name)
	}
}

func (c *verifier) compareInvoice(t *invoiceTally) {
	record, scale := t.record, c.scaleOf(t.record.asset)
	if t.total != record.total || t.paid != record.paid || t.credited != record.credited || t.refunded != record.refunded || t.steps != record.version {
		c.report("invoice %s: the journal shows a total of %s, with %s paid, %s credited and %s refunded in %d steps, but its record has %s, %s, %s and %s in %d steps", fault.Quote(record.name),
			t.total.Format(scale), t.paid.Format(scale), t.credited.Format(scale), t.refunded.Format(scale), t.steps,
			record.total.Format(scale), record.paid.Format(scale), record.credited.Format(scale), record.refunded.Format(scale), record.version)
	}
	netPaid, refundsCovered := t.paid.Sub(t.refunded)
	if !refundsCovered || netPaid.Cmp(t.total) > 0 || t.credited.Cmp(t.total) > 0 || record.void && (!netPaid.IsZero() || t.credited != t.total) {
		c.report("invoice %s: its amounts are inconsistent: total %s, paid %s, credited %s, refunded %s, void %t", fault.Quote(record.name), t.total.Format(scale),
			t.paid.Format(scale), t.credited.Format(scale), t.refunded.Format(scale), record.void)
	}
}

// tallyRefund adds a refund to the tally of the payment that it reverses.
func (c *verifier) tallyRefund(e *entry) {
	var payment *entry
	for _, candidate := range entriesOf(c.v, e.of) {
		if candidate.kind.posts() && candidate.debit == e.credit && candidate.credit == e.debit {
			payment = &candidate
			break
		}
	}
	if payment == nil || !payment.id.Before(e.id) {
		c.report("entry %s: it is a refund of step %s, which made no matching payment", e.id.String(), fault.Quote(e.of))
		return
	}
	if invoice, ok := invoices.Get(c.v, kv.StringKey(payment.document)); ok {
		t := c.invoiceTally(&invoice)
		tryAdd(&t.refunded, e.amount)
		c.countInvoiceStep(t)
	}
	sum, ok := c.documents.refunds[payment.id]
	if !ok {
		sum = &money.Amount{}
		c.documents.refunds[payment.id] = sum
	}
	tryAdd(sum, e.amount)
	if sum.Cmp(payment.amount) >= 0 {
		c.documents.refunded++
		c.compareRefunds(payment, *sum)
		delete(c.documents.refunds, payment.id)
	}
}

func (c *verifier) compareRefunds(original *entry, sum money.Amount) {
	scale := c.scaleOf(accountOf(c.v, original.debit).asset)
	if stored, _ := refunds.Get(c.v, original.id); stored.amount != sum {
		c.report("step %s: the journal shows %s refunded, but the stored total is %s", fault.Quote(original.name), sum.Format(scale), stored.amount.Format(scale))
	}
	if sum.Cmp(original.amount) > 0 {
		c.report("step %s: %s was refunded, which is more than the %s that it paid", fault.Quote(original.name), sum.Format(scale), original.amount.Format(scale))
	}
}

// readDocuments checks each document against its hash, step and text. It then compares the stored
// cheques, invoices and refunds with their tallies.
func (c *verifier) readDocuments() error {
	countByKind := make(map[documentKind]uint64)
	for d := range documents.All(c.v) {
		c.res.Documents++
		countByKind[d.kind]++
		sum := sha256.Sum256([]byte(d.text))
		s, _ := steps.Get(c.v, kv.StringKey(d.name))
		if hex.EncodeToString(sum[:]) != d.hash || s.hash != d.hash {
			c.report("document %s: its text hashes to %x, but its record has the hash %s, and the step that created it has %s", fault.Quote(d.name), sum, fault.Quote(d.hash), fault.Quote(s.hash))
		} else {
			c.readTerms(&d)
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	if err := c.readCheques(countByKind[chequeDocument]); err != nil {
		return err
	}
	if err := c.readInvoices(countByKind[invoiceDocument]); err != nil {
		return err
	}
	if err := c.checkDeadlineCount(); err != nil {
		return err
	}
	return c.readRefunds()
}

// checkDeadlineStored checks that an active deadline has a record. Its arguments are the results of
// cheque.deadline or invoice.deadline.
func (c *verifier) checkDeadlineStored(d deadline, isActive bool) {
	if !isActive {
		return
	}
	c.deadlines++
	if _, stored := deadlines.Get(c.v, d); !stored {
		c.report("document %s: its deadline, %s, is missing from the index of deadlines", fault.Quote(d.document), calendar.Format(d.nanos))
	}
}

// checkDeadlineCount checks that there are exactly as many deadline records as active deadlines.
func (c *verifier) checkDeadlineCount() error {
	stored, err := countRecords(c, deadlines.All(c.v))
	if err != nil {
		return err
	}
	if stored != c.deadlines {
		c.report("documents: %d have a deadline, but the index of deadlines has %d", c.deadlines, stored)
	}
	return nil
}

// readCheques verifies the stored cheques. Spent cheques were compared with their tallies in the first pass,
// so they are only counted here.
func (c *verifier) readCheques(documentCount uint64) error {
	count, spent := uint64(0), uint64(0)
	for record := range cheques.All(c.v) {
		count++
		c.checkDeadlineStored(record.deadline())
		t, hasTally := c.documents.cheques[record.name]
		switch {
		case hasTally:
			c.compareCheque(t)
		case record.used >= record.uses || record.cashed.Cmp(record.ceiling) >= 0:
			spent++
		default:
			c.compareCheque(&chequeTally{record: &record})
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	if count != documentCount || spent != c.documents.spent {
		c.report("cheques: the counts differ: %d records, of which %d are used up, but %d documents, and %d used up in the journal", count, spent, documentCount, c.documents.spent)
	}
	return nil
}

// readInvoices verifies the stored invoices. The first pass should have compared and dropped every tally, so
// an invoice without a tally is counted as finished.
func (c *verifier) readInvoices(documentCount uint64) error {
	count, finished := uint64(0), uint64(0)
	for record := range invoices.All(c.v) {
		count++
		c.checkDeadlineStored(record.deadline())
		if t, hasTally := c.documents.invoices[record.name]; hasTally {
			c.compareInvoice(t)
		} else {
			finished++
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	if count != documentCount || finished != c.documents.finished {
		c.report("invoices: the counts differ: %d records and %d documents; %d invoices are complete in the journal, and %d in the records", count, documentCount, c.documents.finished, finished)
	}
	return nil
}

// readRefunds verifies the stored refund totals. Full refunds were compared in the first pass, so they are
// only counted here.
func (c *verifier) readRefunds() error {
	fullyRefunded := uint64(0)
	for stored := range refunds.All(c.v) {
		original, entryExists := entries.Get(c.v, stored.entry)
		sum, isPartial := c.documents.refunds[stored.entry]
		switch {
		case !entryExists:
			c.report("a refund is stored for entry %s, which does not exist", stored.entry.String())
		case isPartial:
			c.compareRefunds(&original, *sum)
			delete(c.documents.refunds, stored.entry)
		case stored.amount == original.amount:
			fullyRefunded++
		default:
			c.compareRefunds(&original, money.Amount{})
		}
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	if n := len(c.documents.refunds); n > 0 || fullyRefunded != c.documents.refunded {
		c.report("refunds: %d refunded entries have no stored refund total; the journal shows %d full refunds, and %d are stored", n, c.documents.refunded, fullyRefunded)
	}
	return nil
}
