package daily

import "acquired/fsm/core/facts"

// The audit log leaves out these tables.
var _ = facts.Ignore(facts.Derived, Rows, placeRows, placeLists, usedPlans, incompleteBills,
	exceptions, persons, labels, labelsByID, backfills)
