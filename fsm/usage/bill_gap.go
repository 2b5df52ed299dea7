package usage

import (
	"math/big"
	"slices"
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
	room := st.withinPeriodOf(next, i, j)
	var filled lane
	for k, r := range *l {
		if r.kind == gapRun {
			amount := smaller(next.amount, room[k])
			filled.cover(next.withAmount(amount))
			next.amount = minus(next.amount, amount)
			r.amount = minus(r.amount, amount)
		}
		filled.cover(r)
	}
	filled.cover(next)
	filled.trimGaps(st.laneCosts(i)[j])
	*l = filled
}

// withinPeriodOf returns how much of each run of a lane is for usage that a payment's funds may pay.
func (st *billState) withinPeriodOf(payment run, i, j int) amounts {
	p := &st.parts[i]
	paying := fundsWhere(st.partialFunds(i), func(funds datedAccounts) bool { return funds.hasPaid(payment) })
	if len(paying) == 0 {
		return p.lanes[j].amounts()
	}
	traced := st.tracePart(i)
	traced.read()
	for k := range traced.stretches {
		s := &traced.stretches[k]
		s.leaves = slices.ContainsFunc(paying, s.isWithin)
	}
	within, _ := p.trace(j, traced.stretches, traced.partial)
	return within
}

// trimGaps shrinks the latest gaps until the lane is no longer than a cost, and drops a gap at its end.
func (l *lane) trimGaps(cost *big.Int) {
	if !l.hasGaps() {
		return
	}
	excess := minus(l.amounts().sum(), cost)
	l.removeLatest(gapRun, atLeastZero(excess))
	if last := len(*l) - 1; last >= 0 && (*l)[last].kind == gapRun {
		*l = (*l)[:last]
	}
}
