package ledger

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// showPaymentReceipt returns the receipt for a payment of an invoice. The receipt is built from the
// journal on demand, so every payment has one.
//
// If the payee's accounts are hidden from the caller, they are left out rather than redacted, because a
// redacted document would not be signed. The invoice's hash still ties the receipt to the issuer.
func showPaymentReceipt(v *command.ReadView, id string) (*pb.DocumentResponse, error) {
	payment, _ := steps.Get(v, kv.StringKey(id))
	if payment.kind != "pay_invoice" {
		return nil, noDocument(id)
	}
	e, _ := entries.Get(v, payment.first)
	if !relatedTo(v, &v.Caller, v.Time).toEntry(&e) {
		return nil, noDocument(id)
	}
	names := redactorFor(v)
	invoiceDoc, _ := findDocument(v, e.document)
	debit := accountOf(v, e.debit)
	t := newTerms(receiptDocument, id, e.time)
	if e.effectiveTime() != e.time {
		t.line("effective", calendar.Format(e.effectiveTime()))
	}
	t.line("invoice", e.document)
	t.line("invoice_hash", names.hash(invoiceDoc.name, invoiceDoc.hash))
	t.account("debit", &debit)
	if credit := accountOf(v, e.credit); names.Known(credit.path) {
		t.account("credit", &credit)
	}
	if revenue := accountOf(v, mustInvoice(v, invoiceDoc.name).revenue); names.Known(revenue.path) {
		t.account("revenue", &revenue)
	}
	t.line("asset", debit.asset)
	t.line("amount", e.amount.Format(mustAsset(v, debit.asset).scale))
	t.finish(e.id)
	return describeDocument(v, names, &t.document), nil
}
