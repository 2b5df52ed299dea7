package billing

import (
	"math/big"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/report"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
)

type postedAccount struct {
	project.Paying
	asset string
	scale uint8
}

// verifyPostings checks that each account's postings (its rows in the monthly accounting files) add up to the amount
// that the ledger's journal has moved for bills, jobs, claims and prepaid storage.
func (f *verifier) verifyPostings() {
	if !report.HasAllPostings(f.v) {
		return
	}
	var posted, moved schema.Tally[postedAccount]
	for p := range posting.Table.All(f.v) {
		if p.Kind == posting.Payment || p.Kind == posting.Refund {
			account := postedAccount{p.Account, p.Asset, p.Scale}
			posted.Add(account, p.Amount)
			moved.Add(account, new(big.Int))
		}
	}
	for _, charge := range ledger.ChargesBefore(f.v, afterJournal) {
		var p posting.Posting
		switch {
		case charge == nil:
			continue
		case isUnbilled(charge):
			p = movementOf(charge, isUnbilledRefund(charge))
		case strings.HasPrefix(charge.Step, "usage#"):
			p = movementOf(charge, false) // see reverseRefunds
		default: // such as the grant of an allocation
			continue
		}
		moved.Add(postedAccount{p.Account, p.Asset, ledger.ScaleOf(f.v, p.Asset)}, p.Amount)
	}
	f.reverseRefunds(&moved)
	for _, account := range moved.Keys {
		inFiles := schema.OrZero(posted.Sums[account])
		inLedger := moved.Sums[account]
		if inFiles.Cmp(inLedger) != 0 {
			f.addFinding("the monthly files charge account %s a total of %s %s, but the ledger shows %s",
				account.Path, schema.FormatSigned(inFiles, account.scale), account.asset, schema.FormatSigned(inLedger, account.scale))
		}
	}
}

// reverseRefunds corrects moved for the refunds of bills, which verifyPostings has counted as payments by the revenue
// account. The journal alone cannot tell refunds from payments, because descriptions can be erased, and an account can
// both pay and earn.
func (f *verifier) reverseRefunds(moved *schema.Tally[postedAccount]) {
	paths := make(map[command.ID]path.Path)
	for _, account := range moved.Keys {
		paths[account.ID] = account.Path
	}
	for b := range bill.Table.All(f.v) {
		for m := range b.Movements(f.v) {
			if !m.IsRefund {
				continue
			}
			revenue := project.Paying{ID: m.Payee, Path: paths[m.Payee]}
			scale := ledger.ScaleOf(f.v, m.Asset)
			refund := schema.Sub(nil, m.Amount.Big())
			moved.Add(postedAccount{revenue, m.Asset, scale}, refund)
			moved.Add(postedAccount{m.Payer, m.Asset, scale}, refund)
		}
	}
}
