package usage

import (
	"math/big"

	"acquired/fsm/usage/internal/schema"
)

// unpaidRange estimates when the usage that a part still owes took place. Earlier payments covered the
// start of its range: spreading each payment over all of it would make recent use seem older.
func (st *billState) unpaidRange(i int) schema.TimeRange {
	used, cost := st.parts[i].used, st.costs[i]
	if covered := schema.Sub(cost, st.dues(i).Sum()); covered.Sign() > 0 {
		used.First += schema.MulDiv(big.NewInt(used.Last-used.First), covered, cost).Int64()
	}
	return used
}
