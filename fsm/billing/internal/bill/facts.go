package bill

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/facts"
)

// The audit log leaves out these tables.
var (
	_ = facts.Ignore(facts.Traffic, Records)
	_ = facts.Ignore(facts.Derived, AllSeries, Totals, Points, Lines, ImportedMonths, SettlementQueue, Repricings)
	_ = facts.Ignore(schema.ChargesReason, Table, dailyMovements, Splits, splitParts, Corrections, Adjustments, waivers, writeOffChanges)
)
