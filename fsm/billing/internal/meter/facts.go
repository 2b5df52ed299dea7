package meter

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/facts"
)

// The audit log leaves out these tables.
var (
	_ = facts.Ignore(facts.Traffic, Failures, voided, imports)
	_ = facts.Ignore(facts.Derived, closedSeries, instances, fingerprints, FailedCounts, oldestRecord, Removals, SlurmResources, allSources)
	_ = facts.Ignore(facts.Derived, cappedRecords, cappedPurchases, prepaidTerms, recordCharges, capSums, capBacklogs)
	_ = facts.Ignore(schema.ChargesReason, refundedItems, loadedMonths)
)
