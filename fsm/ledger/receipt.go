package ledger

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Limits of receipts.
const (
	// MaxReceiptEntries is the maximum number of payments in one receipt.
	MaxReceiptEntries = 100
	// MaxOpReceiptEntries is the maximum for all receipts of an op together.
	MaxOpReceiptEntries = 1000
)

// paymentsByHold lists the journal entries that paid money from a hold.
var paymentsByHold = kv.NewIndex(&Schema, entries, "ledger/payment_by_hold", func(e entry, add func(kv.StringKey)) {
	if e.kind == captured || e.kind == paidOut {
		add(kv.StringKey(e.hold))
	}
})

func checkIssueReceipt(s *pb.IssueReceipt) error {
	if err := CheckID(s.Hold); err != nil {
		return fault.In("hold", err)
	}
	return nil
}

// issueReceipt issues a document that lists a hold's captures so far. The hold may be open or closed.
func (o *operation) issueReceipt(s *pb.IssueReceipt) (stepResult, error) {
	h, err := o.holdForPayee(s.Hold)
	if err != nil {
		return stepResult{}, err
	}
	var result stepResult
	err = o.tx.Grow(func() (int, error) {
		payments, err := paymentsOf(o.tx, &h)
		if err != nil {
			return 0, err
		}
		o.receiptEntries += len(payments)
		if o.receiptEntries > MaxOpReceiptEntries {
			return 0, fault.Exhausted.New("the receipts of this op would list more than %d payments: split them over several ops", MaxOpReceiptEntries).
				With("hold", h.name)
		}
		terms := o.receiptTerms(&h, payments)
		result.hash = o.storeDocument(terms)
		return len(terms.lines), nil
	})
	return result, err
}

// paymentsOf returns a hold's payments in log order. It panics unless they add up to the captured
// amount.
func paymentsOf(r kv.Reader, h *hold) (all []entry, err error) {
	var sum money.Amount
	for e := range paymentsByHold.Scan(r, kv.StringKey(h.name), nil, false) {
		if len(all) == MaxReceiptEntries {
			return nil, fault.Exhausted.New("cannot issue a receipt for hold %s: it has more than %d payments, the limit for one receipt", h.name, MaxReceiptEntries).
				With("hold", h.name)
		}
		all = append(all, e)
		sum, _ = sum.Add(e.amount)
	}
	if sum != h.captured {
		panic("ledger: what hold " + h.name + " paid is not what was captured of it")
	}
	return all, nil
}
