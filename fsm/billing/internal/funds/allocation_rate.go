package funds

import (
	"math/big"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/system"
)

// This file forecasts when an allocation (a grant of money for a period) runs out. Each allocation keeps two samples of
// its usage, and the forecast assumes that spending continues at the rate since the older sample.

// RateWindow is how often the usage is sampled for the forecast.
const RateWindow = 15 * calendar.Day

// UsageSample is how much of an allocation was used at a time.
type UsageSample struct {
	At   int64
	used money.Amount
}

func (s *UsageSample) fields(f kv.Fields) kv.Fields { return f.Int(&s.At).Amount(&s.used) }

// Backdate adds a payment, or a refund if amount is negative, to the samples that were taken after the usage began. The
// usage is assumed to be spread evenly over its period, so a sample taken halfway through gets half the amount.
func (a *Allocation) Backdate(used schema.TimeRange, amount *big.Int) {
	for _, sample := range []*UsageSample{&a.Older, &a.Newer} {
		before := min(sample.At, used.Last+1) - used.First
		if before > 0 {
			share := schema.MulDiv(amount, big.NewInt(before), big.NewInt(used.Last+1-used.First))
			sample.used = schema.ClampToAmount(schema.Add(sample.used.Big(), share))
		}
	}
}

// forecastEmptyTime returns when the amount left runs out at the rate since the older sample, or 0 for no forecast.
func (a *Allocation) forecastEmptyTime(left, used money.Amount, now int64) int64 {
	recent := schema.SubOrZero(used, a.Older.used)
	if !a.isActive(now) || left.IsZero() || recent.IsZero() {
		return 0
	}
	// at = now + left × (time since the sample) / (amount used since the sample)
	at := new(big.Int).Mul(left.Big(), big.NewInt(max(0, now-max(a.Older.At, a.Start))))
	at.Div(at, recent.Big())
	at.Add(at, big.NewInt(now))
	if !at.IsInt64() {
		return 0
	}
	return at.Int64() - at.Int64()%calendar.Second
}

// displayedAmounts returns the balance as it is shown to users. Money that a scheduler's connector has reserved for
// jobs that have not started is shown as left, not as reserved.
func (a *Allocation) displayedAmounts(r kv.Reader, now int64) (left, reserved, used money.Amount) {
	balances, used := a.Balance(r, now)
	if balances.Reserved.IsZero() || !a.isActive(now) || system.CurrentFormat(r) < 4 {
		return balances.Free, balances.Reserved, used
	}
	ahead := schema.MinAmount(a.reservedAhead(r, now), balances.Reserved)
	return schema.AddAmounts(balances.Free, ahead), schema.SubOrZero(balances.Reserved, ahead), used
}
