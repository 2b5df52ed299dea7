package report

import (
	"math/big"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
)

// Usage is either billed afterwards, or paid without a bill by a job or a prepaid storage term. A price correction does
// not change the price of jobs and terms that were bought earlier. So one line (a project's monthly total of a metric)
// can contain paid usage at several prices, and a report shows it at their average.

// charging says whether a quantity is on a bill, was paid by a job or a term, or may have some of both.
type charging uint8

const (
	billedUsage charging = iota
	paidUsage
	mixedUsage
)

type chargedLine struct {
	lineOfBill
	charging charging
}

func paidIf(isPaid bool) charging {
	if isPaid {
		return paidUsage
	}
	return billedUsage
}

// chargingOf returns how a series of records is charged. It is needed for the totals of a series, which do not separate
// billed from paid usage.
func chargingOf(s *bill.Series) charging {
	if strings.HasPrefix(s.Instance, "/drive/") {
		return mixedUsage
	}
	return paidIf(s.IsOfQueue())
}

// paidLineOf returns the usage of jobs and prepaid terms in a line. It returns nil if there is none, or
// if no correction can affect the quantity.
func (b *builder) paidLineOf(key lineOfBill, mode charging) *bill.Line {
	if mode == billedUsage || !b.isRepricing && !b.wasCorrected(key.bill.Resource) {
		return nil
	}
	return bill.Lines.Ref(b.v, bill.LineKey{
		ProjectPlanKey: key.bill.ProjectPlanKey, Metric: key.Metric, Month: key.bill.Month,
		Revision: key.Revision, Late: key.Late, Paid: true,
	})
}

// wasCorrected reports whether any price of a resource has been corrected.
func (b *builder) wasCorrected(resource uint64) bool {
	found, isKnown := b.corrected[resource]
	if isKnown {
		return found
	}
	for first := range priceplan.CorrectedPrices.From(b.v, priceplan.PriceKey{Revision: priceplan.ID{Resource: resource}}) {
		found = first.Key.Revision.Resource == resource
		break
	}
	b.corrected[resource] = found
	return found
}

// averageRate returns the rate at which a paid line adds up to its charges. For mixed usage, it includes the billed line.
func (b *builder) averageRate(billed *rate, paid *bill.Line, version *priceplan.Version, tariff priceplan.Tariff, mode charging) *rate {
	cost := paid.PaidCost(version, tariff)
	quantity := paid.Quantity
	key := paid.Key
	key.Paid = false
	if l := bill.Lines.Ref(b.v, key); l != nil && mode == mixedUsage {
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
