package meter

import (
	"slices"
	"strings"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/kv"
)

// A measure that a record leaves out counts as 0, so a misspelt one would be free. Records may also carry measures for
// information, so only a name that is close to the missing one shows a mistake.

// misspeltMeasureFormat is the first format in which a record with a misspelt measure fails.
const misspeltMeasureFormat = 10

// workOfComparingNames is the cost of one call of isNearly.
const workOfComparingNames = 2

// hasMisspeltMeasure reports whether a record lacks a priced measure, and has an unused, non-zero one of nearly that name.
func (batch *Batch) hasMisspeltMeasure(version *priceplan.Version, measures []priceplan.Measure) bool {
	missing := missingPricedMeasures(version, measures)
	if len(missing) == 0 {
		return false
	}
	for _, m := range measures {
		if m.Quantity.Sign() == 0 || usesMeasure(version, m.Name) {
			continue
		}
		kv.MeterOf(batch.tx).Charge(workOfComparingNames * len(missing))
		if slices.ContainsFunc(missing, func(name string) bool { return isNearly(m.Name, name) }) {
			return true
		}
	}
	return false
}

func missingPricedMeasures(version *priceplan.Version, measures []priceplan.Measure) (missing []string) {
	for i := range version.Metrics {
		metric := &version.Metrics[i]
		if !slices.ContainsFunc(metric.Prices, func(p priceplan.Price) bool { return !p.Amount.IsZero() }) {
			continue
		}
		for _, terms := range [...][]priceplan.Term{metric.Terms, metric.Before} {
			for _, term := range terms {
				for _, name := range term.Measures {
					if !slices.ContainsFunc(measures, func(m priceplan.Measure) bool { return m.Name == name }) {
						missing = append(missing, name)
					}
				}
			}
		}
	}
	return missing
}

func usesMeasure(version *priceplan.Version, name string) bool {
	hasMeasure := func(t priceplan.Term) bool { return slices.Contains(t.Measures, name) }
	return slices.ContainsFunc(version.Metrics, func(m priceplan.Metric) bool {
		return slices.ContainsFunc(m.Terms, hasMeasure) || slices.ContainsFunc(m.Before, hasMeasure)
	})
}

var withoutSeparators = strings.NewReplacer("_", "", "-", "", ".", "")

// isNearly reports whether two names differ only in case, separators, and one letter that is added, left out or swapped
// with the next. A replaced letter or a digit makes another name, as in cpu and gpu, or tier1 and tier12.
func isNearly(a, b string) bool {
	long, short := strings.ToLower(withoutSeparators.Replace(a)), strings.ToLower(withoutSeparators.Replace(b))
	if len(long) < len(short) {
		long, short = short, long
	}
	for short != "" && long[0] == short[0] {
		long, short = long[1:], short[1:]
	}
	switch {
	case long == "":
		return true
	case long[0] < 'a' || long[0] > 'z':
		return false
	case len(long) > len(short):
		return long[1:] == short
	}
	return len(long) > 1 && long[0] == short[1] && long[1] == short[0] && long[2:] == short[2:]
}
