package bill

import (
	"acquired/fsm/internal/facts"
	"acquired/fsm/usage/internal/schema"
)

// The audit log leaves out these tables.
var (
	_ = facts.Ignore(facts.Traffic, Records)
	_ = facts.Ignore(facts.Derived, AllSeries, Totals, Points, Lines, ImportedMonths, SettlementQueue, Repricings)
	_ = facts.Ignore(schema.ChargesReason, Table, dailyMovements, Splits, splitParts, Corrections, Adjustments, waivers, writeOffChanges)
)
