package usage

import (
	"math/big"
	"strconv"
	"strings"

	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/report"
	"acquired/fsm/usage/internal/schema"
)

type postedAccount struct {
	project.Paying
	asset string
	scale uint8
}

// verifyPostings checks that each account's postings add up to what the ledger's journal has moved for
// bills, jobs, claims and prepaid storage.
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
			p = movementOf(charge, f.isRefundOfBill(charge))
		default: // such as the grant of an allocation
			continue
		}
		moved.Add(postedAccount{p.Account, p.Asset, ledger.ScaleOf(f.v, p.Asset)}, p.Amount)
	}
	for _, account := range moved.Keys {
		inFiles, inLedger := schema.OrZero(posted.Sums[account]), moved.Sums[account]
		if inFiles.Cmp(inLedger) != 0 {
			f.addFinding("the monthly files charge %s %s %s, and the ledger has moved %s",
				account.Path, schema.FormatSigned(inFiles, account.scale), account.asset, schema.FormatSigned(inLedger, account.scale))
		}
	}
}

// isRefundOfBill reads the bill's plan from the step, which is "usage#PROJECT.RESOURCE.PLAN/MONTH/NUMBER".
func (f *verifier) isRefundOfBill(c *ledger.Charge) bool {
	_, rest, _ := strings.Cut(c.Step, ".")
	born, rest, _ := strings.Cut(rest, ".")
	resource, _ := strconv.ParseUint(born, 10, 64)
	parts := strings.Split(rest, "/")
	planName := strings.Join(parts[:max(len(parts)-2, 0)], "/")
	return bill.IsRefund(f.versions(resource, planName), c.Payment)
}
