package usage

import (
	"cmp"
	"math/big"
	"slices"
	"strconv"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// The cluster keeps the quantities of a record, and not its measures. This file computes the quantities of a row, so
// that it can be compared with a counted record.

// shownDecimals is how many decimals the cluster shows of a quantity.
const shownDecimals = 18

// quantitiesOf returns a record's quantity of each metric, in the metric's units. The version may be nil.
func quantitiesOf(r *pb.UsageRecord, version *pb.UsagePlan) (quantities []*pb.UsageMeasure) {
	for _, metric := range version.GetMetrics() {
		sum := new(big.Rat)
		for _, term := range metric.Terms {
			sum.Add(sum, valueOfTerm(term, r.Measures))
		}
		sum.Quo(sum, new(big.Rat).SetUint64(max(metric.Per, 1)))
		sum.Quo(sum, new(big.Rat).SetUint64(max(metric.PerMultiplier, 1)))
		quantities = append(quantities, &pb.UsageMeasure{Name: metric.Name, Quantity: sum.FloatString(shownDecimals)})
	}
	return quantities
}

func valueOfTerm(term *pb.UsageTerm, measures []*pb.UsageMeasure) *big.Rat {
	wholeFactor := strconv.FormatInt(cmp.Or(term.Factor, 1), 10)
	product := decimalOrZero(cmp.Or(term.DecimalFactor, wholeFactor))
	for _, name := range term.Measures {
		i := slices.IndexFunc(measures, func(m *pb.UsageMeasure) bool { return m.Name == name })
		if i < 0 {
			return new(big.Rat)
		}
		product.Mul(product, decimalOrZero(measures[i].Quantity))
	}
	return product
}

// joinQuantities returns the same text for the same numbers, however they are written.
func joinQuantities(quantities []*pb.UsageMeasure) string {
	var text strings.Builder
	for _, q := range quantities {
		text.WriteString(q.Name + "=" + decimalOrZero(q.Quantity).RatString() + " ")
	}
	return text.String()
}

func decimalOrZero(text string) *big.Rat {
	if n, ok := new(big.Rat).SetString(text); ok {
		return n
	}
	return new(big.Rat)
}
