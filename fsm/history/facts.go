package history

import "acquired/fsm/core/facts"

// The audit log needs no values from this package's table. See package facts.

var _ = facts.Ignore("the summary of a line has the retention before and after", heads)
