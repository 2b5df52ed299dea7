package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/usage/internal/schema"
)

// Undoing a write-off leaves a gap in its lane. The gap is due, and keeps the runs after it with the
// usage that they covered. Without it they would move to the older usage, and other funds would pay again.

func (l lane) hasGaps() bool {
	return slices.ContainsFunc(l, func(r run) bool { return r.kind == gapRun })
}

// coverLane puts a run into the gaps of a lane, oldest first, and the rest of it at the end.
func (st *billState) coverLane(i, j int, next run) {
	l := &st.parts[i].lanes[j]
	if next.amount.Sign() == 0 || !l.hasGaps() {
		l.cover(next)
		return
	}
	room := l.amounts()
	if traced, isPartial := st.tracePeriodOf(next, i); isPartial {
		room, _ = st.parts[i].trace(j, traced.stretches, traced.partial)
	}
	var filled lane
	for k, r := range *l {
		if r.kind == gapRun {
			amount := schema.Min(next.amount, room[k])
			filled.cover(next.withAmount(amount))
			next.amount = schema.Sub(next.amount, amount)
			r.amount = schema.Sub(r.amount, amount)
		}
		filled.cover(r)
	}
	filled.cover(next)
	filled.trimGaps(st.laneCosts(i)[j])
	*l = filled
}

// trimGaps shrinks the latest gaps until the lane is no longer than a cost, and drops a gap at its end.
func (l *lane) trimGaps(cost *big.Int) {
	if !l.hasGaps() {
		return
	}
	excess := schema.Sub(l.amounts().Sum(), cost)
	l.removeLatest(gapRun, schema.AtLeastZero(excess))
	if last := len(*l) - 1; last >= 0 && (*l)[last].kind == gapRun {
		*l = (*l)[:last]
	}
}
