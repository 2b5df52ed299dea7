package priceplan

import "acquired/fsm/core/facts"

// The audit log leaves out this table.
var _ = facts.Ignore(facts.Derived, RetiredNumbers)
