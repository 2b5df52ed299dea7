package history

import (
	"cmp"
	"slices"
)

// checkOwnWrites checks that a plain read includes every write that its agent had answered before.
// It does not look across restarts, at which a node forgets its answers.
func checkOwnWrites(h *History) *Violation {
	var writes, reads []*Op
	for _, op := range h.Ops {
		switch {
		case op.Outcome != Answered || op.Agent == 0:
		case op.Write():
			writes = append(writes, op)
		case op.Plain:
			reads = append(reads, op)
		}
	}
	slices.SortFunc(writes, func(a, b *Op) int { return cmp.Compare(a.Return, b.Return) })
	slices.SortFunc(reads, func(a, b *Op) int { return cmp.Compare(a.Call, b.Call) })
	newestByAgent := make(map[int]*Op)
	for _, read := range reads {
		for ; len(writes) > 0 && writes[0].Return < read.Call; writes = writes[1:] {
			write := writes[0]
			if newest := newestByAgent[write.Agent]; newest == nil || write.Index > newest.Index {
				newestByAgent[write.Agent] = write
			}
		}
		if newest := newestByAgent[read.Agent]; newest != nil && read.Index < newest.Index {
			return &Violation{"a plain read misses a write that its node had acknowledged", []*Op{newest, read}}
		}
	}
	return nil
}
