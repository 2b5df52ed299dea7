package report

import (
	"math/big"

	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// A price correction does not change what earlier jobs and prepaid terms pay, so one line can have several prices.

// paidLineOf returns the usage of jobs and prepaid terms in a line. It returns nil if there is none, or
// if the resource's prices have never been corrected.
func (b *builder) paidLineOf(key lineOfBill) *bill.Line {
	if !b.isRepricing && !b.wasCorrected(key.bill.Resource) {
		return nil
	}
	return bill.Lines.Ref(b.v, bill.LineKey{
		ProjectPlanKey: key.bill.ProjectPlanKey, Metric: key.Metric, Month: key.bill.Month, Revision: key.Revision, Late: key.Late, Paid: true,
	})
}

func (b *builder) wasCorrected(resource uint64) bool {
	found, isKnown := b.corrected[resource]
	if isKnown {
		return found
	}
	for first := range plan.CorrectedPrices.From(b.v, plan.PriceKey{Revision: plan.ID{Resource: resource}}) {
		found = first.Key.Revision.Resource == resource
		break
	}
	b.corrected[resource] = found
	return found
}

// averageRate returns the rate at which a paid line and the billed usage beside it add up to their charges.
func (b *builder) averageRate(billed *rate, paid *bill.Line, version *plan.Version, tariff plan.Tariff) *rate {
	cost, quantity := paid.PaidCost(version, tariff), paid.Quantity
	key := paid.Key
	key.Paid = false
	if l := bill.Lines.Ref(b.v, key); l != nil {
		cost.Add(cost, new(big.Rat).Mul(billed.cost, new(big.Rat).SetInt(l.Quantity)))
		quantity = schema.Add(quantity, l.Quantity)
	}
	if quantity.Sign() == 0 {
		return billed
	}
	average := *billed
	average.cost = cost.Quo(cost, new(big.Rat).SetInt(quantity))
	return &average
}
