package usage

import (
	"fmt"
	"strings"

	"acquired/fsm/ledger"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

const refundPrefix = "Refund of usage"

// stepName is the ledger id of one of the bill's payments and refunds, which count from 1.
// Statements find them by it.
func (b *bill) stepName(step uint64) string {
	return fmt.Sprintf("usage#%d.%d.%s/%s/%d", b.key.Project, b.key.Resource, b.key.Plan, schema.MonthName(b.key.Month), step)
}

// purpose returns the description of a payment or refund of the bill.
func (b *bill) purpose(refund bool) string {
	what := "Usage"
	if refund {
		what = refundPrefix
	}
	return what + " in " + schema.MonthName(b.key.Month) + " by " + string(b.ProjectPath) + " of " + string(b.ResourcePath) + " (plan " + b.key.Plan + ")"
}

// isRefund reports whether an entry of a bill of this plan went back to the payer.
func isRefund(versions plan.Versions, p ledger.Payment) bool {
	if p.Description != "" { // since format 3
		return strings.HasPrefix(p.Description, refundPrefix)
	}
	return !versions.Earns(p.Asset, p.CreditID)
}
