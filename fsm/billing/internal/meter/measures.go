package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
)

// checkMeasures returns a reason to reject a record, or "". It rejects a record if no term of the plan applies to its
// measures, or if a term would multiply several negative measures.
func checkMeasures(version *priceplan.Version, measures []priceplan.Measure) (reason string) {
	reason = reasonNoMetric
	for i := range version.Metrics {
		for _, terms := range [...][]priceplan.Term{version.Metrics[i].Terms, version.Metrics[i].Before} {
			for _, t := range terms {
				var found int
				var negatives []string
				for _, m := range measures {
					if !slices.Contains(t.Measures, m.Name) {
						continue
					}
					found++
					if m.Quantity.Sign() < 0 {
						negatives = append(negatives, m.Name)
					}
				}
				// The sender probably meant a correction, but the product of two negative measures would be a second
				// charge.
				if len(negatives) > 1 {
					return reasonNegative
				}
				if found > 0 || len(t.Measures) == 0 {
					reason = ""
				}
			}
		}
	}
	return reason
}

// warningFor returns why a record that is about to be counted may not do what its sender expects.
func (batch *Batch) warningFor(s *bill.Series, version *priceplan.Version, quantities []*big.Int, at int64) string {
	for i := range version.Metrics {
		m := &version.Metrics[i]
		if quantities[i].Sign() < 0 && (m.Function == priceplan.Maximum || m.Function == priceplan.Gauge) {
			return "a negative " + priceplan.FunctionNames[m.Function] + " (" + m.Name + ") does not take back an earlier record: use acquired usage void"
		}
	}
	for i := range version.Metrics {
		m := &version.Metrics[i]
		if quantities[i].Sign() < 0 && m.Function == priceplan.Sum && len(m.Before) == 0 {
			return "the negative " + m.Name + " is a credit: to take back a record, use acquired usage void"
		}
	}
	isEmpty := !slices.ContainsFunc(quantities, func(q *big.Int) bool { return q.Sign() != 0 })
	if isEmpty && len(version.Gauges()) > 0 && !batch.wasReported(s, at) {
		return "this record stopped nothing: the project has no earlier record of the instance"
	}
	return ""
}
