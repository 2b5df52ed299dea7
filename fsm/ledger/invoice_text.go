package ledger

import (
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// invoiceTerms builds the text of an invoice, in the format described in document.go.
func (o *operation) invoiceTerms(inv *invoice, s *pb.IssueInvoice, receivable, revenue *bookAccount, lineAmounts []money.Amount) *terms {
	scale := receivable.bookAsset.scale
	t := o.beginDocument(invoiceDocument)
	t.account("receivable", &receivable.account)
	t.account("revenue", &revenue.account)
	t.line("asset", inv.asset)
	o.payerTerm(t, s.Payer)
	t.line("total", inv.total.Format(scale))
	if inv.due != 0 {
		t.line("due", calendar.Format(inv.due))
	}
	t.description(s.Description)
	for i, line := range s.Lines {
		t.line("line", lineAmounts[i].Format(scale)+" "+strconv.QuoteToASCII(line.Description))
	}
	return t
}

// payerTerm writes the invoice's "payer" line. If the payer is an existing account or principal, it also
// gets access to the invoice. A nonexistent payer gets no access, because anyone might create that path
// later. From format 2, a payer hidden from the caller is treated as nonexistent, so that the invoice
// does not reveal whether it exists.
func (o *operation) payerTerm(t *terms, payer string) {
	if payer == "" {
		return
	}
	payerPath, err := path.Parse(payer)
	if err != nil {
		panic("ledger: a payer that was checked is no path: " + err.Error())
	}
	visible := o.tx.Format < 2 || acl.NamesFor(o.tx, &o.tx.Caller, o.tx.Time).Known(payerPath)
	if !Accounts.Covers(payerPath) {
		payer := party{path: payerPath}
		if visible {
			payer = partyOf(o.tx, payerPath)
		}
		t.party("payer", payer)
		return
	}
	t.line("payer", string(payerPath))
	if a, ok := accountsByPath.Find(o.tx, payerPath); ok && visible {
		t.linkAccount(a.id)
	}
}
