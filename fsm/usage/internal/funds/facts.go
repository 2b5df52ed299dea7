package funds

import (
	"acquired/fsm/internal/facts"
	"acquired/fsm/usage/internal/schema"
)

// The audit log leaves out these tables.
var (
	_ = facts.Ignore(facts.Derived, allocationDues, allocationSkips, Spendings, BudgetWarnings, unfinishedCosts)
	_ = facts.Ignore(schema.ChargesReason, Captures)
	_ = facts.Ignore(schema.ConnectorReason, Allowances, Connectors)
)
