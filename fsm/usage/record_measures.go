package usage

import (
	"math/big"
	"slices"
)

// checkMeasures returns why a record with these measures would be charged wrongly, or "".
func (p *planVersion) checkMeasures(measures []Measure) (reason string) {
	reason = noMetric
	for i := range p.metrics {
		for _, terms := range [...][]term{p.metrics[i].terms, p.metrics[i].before} {
			for _, t := range terms {
				var found int
				var negatives []string
				for _, m := range measures {
					if !slices.Contains(t.measures, m.Name) {
						continue
					}
					found++
					if m.Quantity.Sign() < 0 {
						negatives = append(negatives, m.Name)
					}
				}
				if len(negatives) > 1 { // meant as a correction, the product would be a second charge
					return negative
				}
				if found > 0 || len(t.measures) == 0 {
					reason = ""
				}
			}
		}
	}
	return reason
}

// misspelt returns a warning if a product lacks a measure, which makes it 0, while the record has one
// that the plan does not know.
func (p *planVersion) misspelt(measures []Measure) string {
	var known []string
	missing := ""
	for i := range p.metrics {
		for _, t := range slices.Concat(p.metrics[i].terms, p.metrics[i].before) {
			known = append(known, t.measures...)
			if len(t.measures) < 2 {
				continue
			}
			absent := slices.DeleteFunc(slices.Clone(t.measures), func(name string) bool {
				return slices.ContainsFunc(measures, func(m Measure) bool { return m.Name == name })
			})
			if 0 < len(absent) && len(absent) < len(t.measures) {
				missing = absent[0]
			}
		}
	}
	for _, m := range measures {
		if missing != "" && !slices.Contains(known, m.Name) {
			return "the measure " + missing + " is missing and counts as 0, and the plan does not know " + m.Name
		}
	}
	return ""
}

// warningFor returns why a record that is about to be counted may not do what its sender expects.
func (c *counting) warningFor(s *series, plan *planVersion, quantities []*big.Int, at int64) string {
	for i := range plan.metrics {
		if m := &plan.metrics[i]; quantities[i].Sign() < 0 && (m.function == maximum || m.function == gauge) {
			return "a negative " + functions[m.function] + " (" + m.name + ") does not take back an earlier record: use acquired usage void"
		}
	}
	for i := range plan.metrics {
		if m := &plan.metrics[i]; quantities[i].Sign() < 0 && m.function == sum && len(m.before) == 0 {
			return "the negative " + m.name + " is a credit: to take back a record, use acquired usage void"
		}
	}
	isEmpty := !slices.ContainsFunc(quantities, func(q *big.Int) bool { return q.Sign() != 0 })
	if isEmpty && len(plan.gauges()) > 0 && !c.wasReported(s, at) {
		return "this record stopped nothing: the project has no earlier record of the instance"
	}
	return ""
}
