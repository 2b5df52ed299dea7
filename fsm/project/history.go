package project

import "acquired/fsm/kv"

// Security levels keep history, because they decide whether a public link worked.
var _ = levelTable.KeepHistory(kv.History[leveled]{})
