package pricing

import (
	"math/big"
	"slices"

	pb "acquired/proto/acquired/v1"
)

func hasMeasure(m *pb.UsageMetric, measure string) bool {
	return slices.ContainsFunc(termsOf(m), func(t *pb.UsageTerm) bool { return slices.Contains(t.Measures, measure) })
}

// IsLevel reports whether a plan takes a measure only as a level or a maximum, and does not add it up.
func IsLevel(plan *pb.UsagePlan, measure string) bool {
	isLevel := false
	for _, m := range plan.Metrics {
		if !hasMeasure(m, measure) {
			continue
		}
		if m.Function != "gauge" && m.Function != "max" {
			return false
		}
		isLevel = true
	}
	return isLevel
}

// CountsSeconds reports whether a plan's names and scales allow that a measure is in seconds.
func CountsSeconds(plan *pb.UsagePlan, measure string) bool {
	oneSecond := big.NewRat(second, 1)
	for _, m := range plan.Metrics {
		if !slices.Contains(mainMeasures(withoutCommonFactor(m)), measure) {
			continue
		}
		priced, named := parseUnit(m.Unit), parseMeasures([]string{measure})
		switch {
		case priced.time != nil:
			measured := new(big.Rat).Quo(multiply(priced.time, priced.count), scaleOf(m))
			return measured.Cmp(oneSecond) <= 0
		case named.time != nil && m.Per < 60:
			return named.time.Cmp(oneSecond) <= 0
		}
		return m.Per >= 60 || slurmJobs.find(measure) != nil
	}
	return true
}
