package ledger

import (
	"fmt"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
)

// receiptTerms builds the text of a receipt, in the format described in document.go.
func (o *operation) receiptTerms(h *hold, payments []entry) *terms {
	scale := mustAsset(o.tx, h.asset).scale
	debit, credit := accountOf(o.tx, h.debit), accountOf(o.tx, h.credit)
	t := o.beginDocument(receiptDocument)
	t.line("hold", h.name)
	t.account("debit", &debit)
	t.account("credit", &credit)
	t.line("asset", h.asset)
	if h.delegate != (party{}) {
		t.party("delegate", h.delegate)
	}
	t.line("held", h.held.Format(scale))
	t.line("captured", h.captured.Format(scale))
	t.line("released", h.released.Format(scale))
	t.line("expired", h.expired.Format(scale))
	t.line("remaining", h.remaining().Format(scale))
	t.description(o.receiptDescription)
	for _, p := range sumsByPayee(payments) {
		payee := accountOf(o.tx, p.account)
		t.line("paid", fmt.Sprintf("%s %s", payee.path, p.amount.Format(scale)))
		t.linkAccount(p.account)
	}
	for _, e := range payments {
		payee := accountOf(o.tx, e.credit)
		t.line("entry", fmt.Sprintf("%d.%d %s %s %s %s", e.id.Index, e.id.Counter, calendar.Format(e.effectiveTime()), e.name, payee.path, e.amount.Format(scale)))
	}
	return t
}

// payeeSum is the total paid to one account.
type payeeSum struct {
	account command.ID
	amount  money.Amount
}

// sumsByPayee totals the payments by payee, in the order of each payee's first payment.
func sumsByPayee(payments []entry) (sums []payeeSum) {
	indexByPayee := make(map[command.ID]int)
	for _, e := range payments {
		i, ok := indexByPayee[e.credit]
		if !ok {
			i = len(sums)
			indexByPayee[e.credit] = i
			sums = append(sums, payeeSum{account: e.credit})
		}
		sums[i].amount, _ = sums[i].amount.Add(e.amount)
	}
	return sums
}
