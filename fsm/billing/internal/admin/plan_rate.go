package admin

import (
	"math/big"

	"acquired/fsm/billing/internal/priceplan"
	pb "acquired/proto/acquired/v1"
)

// Rate returns what a metric that is not stored in a plan would charge for one record, in whole units of the asset.
func Rate(metric *pb.UsageMetric, asset string, measures []priceplan.Measure) (*big.Rat, error) {
	m, err := parseMetric(metric)
	if err != nil {
		return nil, err
	}
	version := priceplan.Version{Metrics: []priceplan.Metric{m}}
	return version.Price(&m, asset, version.Quantities(measures)[0]), nil
}
