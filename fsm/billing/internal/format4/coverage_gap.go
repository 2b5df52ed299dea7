package format4

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
)

// Undoing a write-off leaves a gap in its coverage. The gap is due, and keeps the entries after it with the
// usage that they covered. Without it they would move to the older usage, and other funds would pay again.

func (c Coverage) hasGaps() bool {
	return slices.ContainsFunc(c, func(e CoverageEntry) bool { return e.Kind == gapKind })
}

// coverCoverage puts an entry into the gaps of a coverage, oldest first, and the rest of it at the end.
func (st *State) coverCoverage(i, j int, next CoverageEntry) {
	c := &st.Parts[i].Coverages[j]
	if next.Amount.Sign() == 0 || !c.hasGaps() {
		c.Cover(next)
		return
	}
	room := c.amounts()
	if traced, isPartial := st.tracePeriodOf(next, i); isPartial {
		room, _ = st.Parts[i].trace(j, traced.spans, traced.partial)
	}
	var filled Coverage
	for k, e := range *c {
		if e.Kind == gapKind {
			amount := schema.Min(next.Amount, room[k])
			filled.Cover(next.withAmount(amount))
			next.Amount = schema.Sub(next.Amount, amount)
			e.Amount = schema.Sub(e.Amount, amount)
		}
		filled.Cover(e)
	}
	filled.Cover(next)
	filled.trimGaps(st.coverageCosts(i)[j])
	*c = filled
}

// trimGaps shrinks the latest gaps until the coverage is no longer than a cost, and drops a gap at its end.
func (c *Coverage) trimGaps(cost *big.Int) {
	if !c.hasGaps() {
		return
	}
	excess := schema.Sub(c.amounts().Sum(), cost)
	c.RemoveLatest(gapKind, schema.AtLeastZero(excess))
	if last := len(*c) - 1; last >= 0 && (*c)[last].Kind == gapKind {
		*c = (*c)[:last]
	}
}
