package admin

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/tree"
)

// searchWork limits the work of searching for uses of a plan. If the search reaches the limit, the plan counts as used.
const searchWork = worklimit.Command / 2

// isReplaceable reports whether a plan has one version, which has started and which nothing has used.
func isReplaceable(tx *command.Tx, resource *tree.Node, versions priceplan.Versions) bool {
	only := &versions[0]
	if len(versions) > 1 || only.From > tx.Time || meter.CheckNotRepricing(tx, resource) != nil {
		return false
	}
	isUsed := true
	finished := tx.Within(searchWork, func() {
		isUsed = hasUsage(tx, only.ID) || hasCorrectedPrice(tx, only) || hasAdmittedWork(tx, resource, only.ID.Name)
	})
	return finished && !isUsed
}

func hasUsage(r kv.Reader, id priceplan.ID) bool {
	for series := range bill.SeriesByResource.Scan(r, schema.NodeID(id.Resource), nil, true) {
		if series.Plan == id.Name || series.Plan == id.Name+priceplan.UnchargedSuffix {
			return true
		}
	}
	return false
}

func hasCorrectedPrice(r kv.Reader, version *priceplan.Version) bool {
	return slices.ContainsFunc(version.Metrics, func(m priceplan.Metric) bool {
		return len(meter.DescribeCorrectedPrices(r, version, &m)) > 0
	})
}

// hasAdmittedWork reports whether work was allowed to start at the plan's prices, and has not reported its usage yet.
// That includes money that is reserved for an external scheduler (an allowance).
func hasAdmittedWork(tx *command.Tx, resource *tree.Node, planName string) bool {
	connector, _ := funds.Connectors.Get(tx, schema.NodeID(resource.NodeID))
	if connector.Plan == planName && len(funds.AllowancesAt(tx, resource.Path)) > 0 {
		return true
	}
	for _, h := range tx.Hooks {
		if h.PlanInUse != nil && h.PlanInUse(tx, resource.Path, resource.NodeID, planName) {
			return true
		}
	}
	return false
}
