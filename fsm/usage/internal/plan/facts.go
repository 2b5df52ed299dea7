package plan

import "acquired/fsm/internal/facts"

// The audit log leaves out this table.
var _ = facts.Ignore(facts.Derived, RetiredNumbers)
