package pricing

import (
	"fmt"
	"math/big"
	"slices"

	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// Example returns what some usage of a metric costs in an asset, as the cluster's own code rates it. It returns ""
// for a metric that the cluster would refuse.
func (p *Plan) Example(m *pb.UsageMetric, asset string) string {
	r := p.reporter()
	known := r.find(mainMeasures(m)...)
	if known == nil || m.Function != "sum" {
		return recordExample("record", m, asset)
	}
	quantity := parseUnit(known.exampleUnit).in(parseUnit(known.reported))
	subject := known.example
	weight := new(big.Rat).Quo(perOf(m), parseUnit(m.Unit).in(parseUnit(known.reported)))
	if known.name == billing && known.fits(parseUnit(m.Unit)) && weight.IsInt() {
		billed := multiply(weight, big.NewRat(4, 1))
		subject = "In Slurm, 4 cores (billing=" + billed.RatString() + ") for 1 hour"
		quantity = multiply(billed, big.NewRat(hour, second))
	}
	example := describeCost(subject+" cost", m, asset, []usage.Measure{{Name: known.name, Quantity: quantity.Num()}}, 1)
	if hasOwnMeasure := len(m.Terms) == 2 && slices.Equal(m.Terms[1].Measures, []string{m.Name}); hasOwnMeasure && p.known == nil {
		example += describeCost(". A record with "+m.Name+"=1 costs", m, asset, []usage.Measure{{Name: m.Name, Quantity: big.NewInt(1)}}, 1)
	}
	return example
}

// recordExample is Example for about one unit of any measure. noun is what the user calls a record.
func recordExample(noun string, m *pb.UsageMetric, asset string) string {
	quantity, milliseconds, period := perOf(m).Num(), int64(1), ""
	switch {
	case m.Function == "max":
		period = " as the month's peak"
	case isContinuous(m):
		milliseconds, period = hour, " for 1 hour"
		if time := parseUnit(m.Unit).time; time != nil {
			quantity = new(big.Rat).Quo(perOf(m), time).Num()
			if time.Cmp(big.NewRat(hour, 1)) > 0 {
				milliseconds, period = month, " for 30 days"
			}
		}
	}
	var measures []usage.Measure
	subject := "A " + noun
	joint := " with "
	for _, name := range termsOf(m)[0].Measures {
		measures = append(measures, usage.Measure{Name: name, Quantity: quantity})
		subject += joint + name + "=" + quantity.String()
		quantity, joint = big.NewInt(1), " and "
	}
	return describeCost(subject+period+" costs", m, asset, measures, milliseconds)
}

func describeCost(opening string, m *pb.UsageMetric, asset string, measures []usage.Measure, milliseconds int64) string {
	cost, err := usage.Rate(m, asset, measures)
	if err != nil {
		return ""
	}
	cost.Mul(cost, big.NewRat(milliseconds, 1))
	return fmt.Sprintf("%s %s %s", opening, formatNumber(cost, 2), asset)
}

// formatNumber writes a fraction with at least some decimals, and rounds one that has no short form.
func formatNumber(n *big.Rat, leastDecimals int) string {
	const mostDecimals = 12
	decimals, isExact := n.FloatPrec()
	switch {
	case n.IsInt():
		return n.FloatString(0)
	case isExact && decimals <= mostDecimals:
		return n.FloatString(max(decimals, leastDecimals))
	case n.Cmp(big.NewRat(1, 100)) > 0:
		return n.FloatString(4)
	}
	return n.FloatString(mostDecimals)
}
