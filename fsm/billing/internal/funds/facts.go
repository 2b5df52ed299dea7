package funds

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/facts"
)

// The audit log leaves out these tables.
var (
	_ = facts.Ignore(facts.Derived, allocationDues, allocationSkips, Spendings, BudgetWarnings, unfinishedCosts, shortages)
	_ = facts.Ignore(schema.ChargesReason, Captures)
	_ = facts.Ignore(schema.ConnectorReason, Allowances, Connectors)
)
