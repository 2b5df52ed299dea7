package bill

import (
	"fmt"
	"strings"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/ledger"
)

const refundPrefix = "Refund of usage"

// StepName is the ledger id of one of the bill's payments and refunds, which count from 1.
// Statements find them by it.
func (b *Bill) StepName(step uint64) string {
	return fmt.Sprintf("usage#%d.%d.%s/%s/%d", b.Key.Project, b.Key.Resource, b.Key.Plan, schema.MonthName(b.Key.Month), step)
}

// Purpose returns the description of a payment or refund of the bill.
func (b *Bill) Purpose(refund bool) string {
	what := "Usage"
	if refund {
		what = refundPrefix
	}
	return what + " in " + schema.MonthName(b.Key.Month) + " by " + string(b.ProjectPath) +
		" of " + string(b.ResourcePath) + " (plan " + b.Key.Plan + ")"
}

// IsRefund reports whether a ledger entry of a bill of this plan is a refund. It relies on the entry's description,
// which an erasure of personal data may have changed, so the entry must be new or from before format 5. For other
// entries, use Bill.Movements.
func IsRefund(versions priceplan.Versions, p ledger.Payment) bool {
	if p.Description != "" { // since format 3
		return strings.HasPrefix(p.Description, refundPrefix)
	}
	// Older entries have no description. Such an entry is a refund unless it credits a revenue account of the plan.
	return !versions.Earns(p.Asset, p.CreditID)
}
