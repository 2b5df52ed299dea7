package job

import (
	"math/big"
	"math/bits"

	"acquired/fsm/billing"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
)

// price determines what a job's runs cost. It refers to an immutable version of a price plan, so later
// price changes do not affect the job. The zero value means that the job is free.
type price struct {
	plan     billing.PlanID
	resource path.Path
	asset    string // the currency in which the job is paid
	// class is the price class that the job's project had at submission.
	class string
	// corrections are the corrections of the plan's prices that applied at submission.
	corrections billing.Corrections
}

// fields defines the stored layout. It omits class and corrections, which later formats added at the
// end of the enclosing row.
func (p *price) fields(f kv.Fields) kv.Fields {
	return f.With(p.plan.Fields).Path(&p.resource).Text(&p.asset)
}

func (p price) isFree() bool { return p.asset == "" }

// cost returns the cost of a run of the given size and duration, in parts: see partsPerMinorUnit.
func (p price) cost(r kv.Reader, s size, milliseconds uint64, rounding billing.Rounding) (money.Amount, error) {
	if p.isFree() {
		return money.Amount{}, nil
	}
	plan := p.plan.Find(r).ForClass(p.class).Corrected(p.corrections)
	return plan.Cost(p.asset, measuresOf(s, milliseconds), rounding)
}

// measuresOf returns the billable quantities of a run, under the names that price plans use.
func measuresOf(s size, milliseconds uint64) []billing.Measure {
	timesDuration := func(n uint64) *big.Int {
		return new(big.Int).Mul(new(big.Int).SetUint64(n), new(big.Int).SetUint64(milliseconds))
	}
	return []billing.Measure{
		{Name: "start", Quantity: big.NewInt(1)},
		{Name: "core", Quantity: timesDuration(s.cores)},
		{Name: "memory", Quantity: timesDuration(s.memory)},
		{Name: "gpu", Quantity: timesDuration(s.gpus)},
	}
}

// A short run can cost less than an asset's minor unit, such as a cent. Job costs are therefore counted
// in parts: billionths of a minor unit, which add partDigits decimal places.
const (
	partsPerMinorUnit = 1_000_000_000
	partDigits        = 9
)

// toMinorUnits converts an amount in parts to whole minor units, which the ledger uses.
func toMinorUnits(parts money.Amount, rounding billing.Rounding) money.Amount {
	lo, fraction := bits.Div64(parts.Hi%partsPerMinorUnit, parts.Lo, partsPerMinorUnit)
	units := money.Amount{Hi: parts.Hi / partsPerMinorUnit, Lo: lo}
	if rounding == billing.Up && fraction > 0 {
		units, _ = units.Add(money.Amount{Lo: 1})
	}
	return units
}
