package audit

import "acquired/fsm/internal/facts"

// What the audit log records of the package's tables: see package facts.

var _ = facts.Ignore("the audit log itself", Lines, Heads, refusalCounts, unrecorded)
