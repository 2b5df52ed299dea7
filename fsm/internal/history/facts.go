package history

import "acquired/fsm/internal/facts"

// What the audit log records of the package's tables: see package facts.

var _ = facts.Ignore("the summary of a line has the retention before and after", heads)
