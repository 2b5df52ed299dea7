package usage

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/schema"
)

// rateWindow is how often the usage is sampled for the forecast.
const rateWindow = 15 * calendar.Day

// usageSample is how much of an allocation was used at a time.
type usageSample struct {
	at   int64
	used money.Amount
}

func (s *usageSample) fields(f kv.Fields) kv.Fields { return f.Int(&s.at).Amount(&s.used) }

// backdate adds a payment, or a refund if it is negative, to the samples that were taken after its
// usage. The usage is taken to be spread evenly over its period.
func (a *allocation) backdate(used schema.TimeRange, amount *big.Int) {
	for _, sample := range []*usageSample{&a.older, &a.newer} {
		before := min(sample.at, used.Last+1) - used.First
		if before > 0 {
			share := schema.MulDiv(amount, big.NewInt(before), big.NewInt(used.Last+1-used.First))
			sample.used = schema.ClampToAmount(schema.Add(sample.used.Big(), share))
		}
	}
}

// runsOut returns when an amount is used up at the rate since the older sample, or 0.
func (a *allocation) runsOut(left, used money.Amount, now int64) int64 {
	recent := schema.SubOrZero(used, a.older.used)
	if !a.isActive(now) || left.IsZero() || recent.IsZero() {
		return 0
	}
	at := new(big.Int).Mul(left.Big(), big.NewInt(max(0, now-max(a.older.at, a.start))))
	if at.Div(at, recent.Big()).Add(at, big.NewInt(now)); !at.IsInt64() {
		return 0
	}
	return at.Int64() - at.Int64()%calendar.Second
}

// standing is balance as people see it: what a connector has only reserved ahead is still left.
func (a *allocation) standing(r kv.Reader, now int64) (left, reserved, used money.Amount) {
	in, used := a.balance(r, now)
	if in.Reserved.IsZero() || !a.isActive(now) || system.CurrentFormat(r) < 4 {
		return in.Free, in.Reserved, used
	}
	ahead := schema.MinAmount(a.reservedAhead(r, now), in.Reserved)
	return schema.AddAmounts(in.Free, ahead), schema.SubOrZero(in.Reserved, ahead), used
}

// unpaidRange estimates when the usage that a part still owes took place. Earlier payments covered the
// start of its range: spreading each payment over all of it would make recent use seem older.
func (st *billState) unpaidRange(i int) schema.TimeRange {
	used, cost := st.parts[i].used, st.costs[i]
	if covered := schema.Sub(cost, st.dues(i).Sum()); covered.Sign() > 0 {
		used.First += schema.MulDiv(big.NewInt(used.Last-used.First), covered, cost).Int64()
	}
	return used
}
