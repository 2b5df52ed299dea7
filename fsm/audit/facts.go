package audit

import "acquired/fsm/core/facts"

// The package's own tables are not audited: see package facts.

var _ = facts.Ignore("the audit log itself", Lines, Heads, refusalCounts, pendingErasures)
