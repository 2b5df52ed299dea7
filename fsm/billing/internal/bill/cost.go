package bill

import (
	"math/big"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// Cost is the price of some quantities of sum metrics, before a bill adds them to its other usage and rounds the
// result.
type Cost struct {
	// Parts is in billionths of a minor unit, rounded up.
	Parts big.Int
	// Least and Most are in minor units, with the cost of each metric rounded down and up respectively. They are the
	// bounds of how much the quantities can add to a bill.
	Least, Most big.Int
}

// CostOf prices quantities for a project's usage of a month.
func CostOf(r kv.Reader, versions priceplan.Versions, project uint64, month int64, tariff priceplan.Tariff, all []LineQuantity) *Cost {
	cost := new(Cost)
	for _, q := range all {
		var line LineUsage
		line.Plan, line.Metric = PricedMetric(r, versions, project, q.Metric, q.Revision, month)
		price, divisor := line.UnitCost(tariff)
		exact := price.Mul(price, q.Quantity)
		cost.Least.Add(&cost.Least, new(big.Int).Div(exact, divisor))
		cost.Most.Add(&cost.Most, divideUp(exact, divisor))
		cost.Parts.Add(&cost.Parts, divideUp(exact.Mul(exact, schema.Pow10(9)), divisor))
	}
	return cost
}

func divideUp(n, divisor *big.Int) *big.Int {
	quotient := new(big.Int).Neg(n)
	return quotient.Neg(quotient.Div(quotient, divisor))
}
