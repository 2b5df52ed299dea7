package schema

import "acquired/fsm/core/kv"

// MonthFirstKey orders bills by month and then by project, so that one scan reads a month of all projects.
type MonthFirstKey BillKey

// AppendKey implements kv.Key.
func (k MonthFirstKey) AppendKey(b []byte) []byte {
	return k.ProjectPlanKey.AppendKey(kv.AppendUint64Key(b, uint64(k.Month)))
}

// Span selects one month of a range of projects: those whose unique id (NodeID) is from First through Last.
type Span struct {
	Month       int64
	First, Last uint64
}

// Bounds returns the first key of the span, and the first one after it.
func (s Span) Bounds() (from, until MonthFirstKey) {
	return MonthFirstKey(FirstBillKey(s.First, s.Month)), MonthFirstKey(FirstBillKey(s.Last+1, s.Month))
}
