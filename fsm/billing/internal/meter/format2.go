package meter

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
)

// This file counts late gauges as formats 1 and 2 did, so that old logs replay to the same state.
// Do not change what it does.

// runOn has a gauge of which the news comes late count from the first open month on, if nothing
// else was said since.
func (batch *Batch) runOn(s *bill.Series, versions priceplan.Versions, version *priceplan.Version, quantities []*big.Int, end int64) {
	for i := range version.Metrics {
		m := &version.Metrics[i]
		if m.Function != priceplan.Gauge {
			continue
		}
		if last, ok := bill.LevelAt(batch.tx, bill.PointKey{Series: s.ID, Metric: m.Name, From: batch.open}); !ok || last.Key.From <= end {
			batch.SetGauge(s, versions, m.Name, quantities[i], batch.open)
		}
	}
}
