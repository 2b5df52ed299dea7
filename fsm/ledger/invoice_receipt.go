package ledger

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	pb "acquired/proto/acquired/v1"
)

// showPaymentReceipt returns the receipt for the payment of an invoice. It is derived from the journal,
// so every payment has one. It names only the paying account, because a document with a name that is
// hidden from the payer would not be signed.
func showPaymentReceipt(v *command.Reading, id string) (*pb.DocumentResponse, error) {
	payment, _ := steps.Get(v, kv.StringKey(id))
	if payment.kind != "pay_invoice" {
		return nil, noDocument(id)
	}
	e, _ := entries.Get(v, payment.first)
	if !relatedTo(v, &v.Caller, v.Time).toEntry(&e) {
		return nil, noDocument(id)
	}
	debit := accountOf(v, e.debit)
	t := newTerms(receiptDocument, id, e.time)
	if e.at() != e.time {
		t.line("effective", calendar.Format(e.at()))
	}
	t.line("invoice", e.document)
	t.account("debit", &debit)
	t.line("asset", debit.asset)
	t.line("amount", e.amount.Format(mustAsset(v, debit.asset).scale))
	t.finish(e.id)
	return describeDocument(v, namesFor(v), &t.document), nil
}
