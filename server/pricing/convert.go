package pricing

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// conversion says how much of a measure is one unit of a metric.
type conversion struct {
	per *big.Rat
	// isAssumed is set if the names do not say, so that per is a guess.
	isAssumed bool
}

func isContinuous(m *pb.UsageMetric) bool { return m.Function == "gauge" || m.Function == "interval" }

func termsOf(m *pb.UsageMetric) []*pb.UsageTerm {
	if len(m.Terms) == 0 {
		return []*pb.UsageTerm{{Measures: []string{m.Name}}}
	}
	return m.Terms
}

// mainMeasures returns the measures of the term that the unit describes: the first without a factor. If
// there is none, the factors convert the units.
func mainMeasures(m *pb.UsageMetric) []string {
	for _, t := range termsOf(m) {
		if t.DecimalFactor == "" && cmp.Or(t.Factor, 1) == 1 && len(t.Measures) > 0 {
			return t.Measures
		}
	}
	return nil
}

// convert compares a metric's unit with what is reported.
func (r *reporter) convert(m *pb.UsageMetric) (conversion, error) {
	names := mainMeasures(m)
	known := r.find(names...)
	switch {
	case names == nil:
		return conversion{per: one()}, nil
	case known == nil:
		return convertNamed(m, parseMeasures(names), strings.Join(names, " * "))
	case m.Function != "sum":
		return conversion{}, fault.Invalid.New("%s report %s as a total, so its function must be sum", r.name, known.name)
	}
	priced, reported := parseUnit(m.Unit), parseUnit(known.reported)
	if !known.fits(priced) {
		return conversion{}, fault.Invalid.New("the measure %s of %s cannot be priced per %s: use a unit such as %s, or say with per (--per) how many make one",
			known.name, r.name, cmp.Or(m.Unit, "unit"), known.usual)
	}
	return conversion{per: priced.in(reported)}, nil
}

// convertNamed is convert for a measure of which only the name is known.
func convertNamed(m *pb.UsageMetric, measured unit, name string) (conversion, error) {
	isSameName := slices.EqualFunc(splitWords(m.Unit), splitWords(name), func(a, b string) bool { return singular(a) == singular(b) })
	if m.Unit == "" || isSameName && !isContinuous(m) {
		return conversion{per: one()}, nil
	}
	priced, accrued := parseUnit(m.Unit), measured
	switch {
	case isContinuous(m) && priced.time == nil:
		return conversion{}, fault.Invalid.New("%s accrues over time, so its unit needs a time, as in %s-hour", m.Name, m.Unit)
	case isContinuous(m):
		accrued.time = multiply(measured.time, one())
	case m.Function == "max" && priced.time != nil && measured.time == nil:
		accrued.time = monthIn(priced.time)
	}
	countsMeasure := isPlainCount(m.Unit) && priced.hasDimensionsOf(accrued) && !isContinuous(m)
	if scale := impliedScale(name, priced); countsMeasure && scale != nil && isOne(measured.count) {
		if scale.Cmp(priced.in(accrued)) != 0 {
			return conversion{}, cannotConvert(name, m.Unit)
		}
		return conversion{per: one(), isAssumed: true}, nil
	}
	if isKnownWhole(m.Unit, accrued) {
		return conversion{per: priced.in(accrued)}, nil
	}
	if countsMeasure {
		return conversion{per: priced.in(accrued), isAssumed: true}, nil
	}
	// The unit is a label, except for the time over which the function charges.
	hasCount := !isOne(priced.count)
	priced.count = measured.count
	isOtherDimension := priced.hasDimension() && accrued.hasDimension() &&
		(priced.time == nil || accrued.time == nil) && (priced.size == nil || accrued.size == nil)
	switch {
	case !isOne(priced.in(measured)), hasCount && isContinuous(m), !hasCount && isOtherDimension:
		return conversion{}, cannotConvert(name, m.Unit)
	case hasCount:
		return conversion{per: one(), isAssumed: true}, nil
	}
	return conversion{per: priced.in(accrued), isAssumed: true}, nil
}

// isKnownWhole reports whether a unit is certainly a multiple of a measure. A number beside a word that the
// measure lacks may describe that word, as in "RTX 4090 hour".
func isKnownWhole(unitName string, measured unit) bool {
	priced := parseUnit(unitName)
	if !priced.hasDimensionsOf(measured) || priced.hasUnclearNumber() || hasNumberedThing(unitName) {
		return false
	}
	mayHaveCount := priced.count.Cmp(measured.count) != 0 || !priced.hasDimension() && mayBeMultiple(unitName)
	return !mayHaveCount || priced.namesOnly(measured)
}

// mayBeMultiple reports whether an unknown word of a unit could be a number or have a prefix, as in "five pages" or "kWh".
func mayBeMultiple(unitName string) bool {
	return len(strings.Fields(unitName)) > 1 || strings.IndexAny(unitName, "0123456789kKMGT") == 0
}

// DeriveFrom sets a metric's per from its unit, given the unit in which its measure is reported.
func DeriveFrom(m *pb.UsageMetric, measuredIn string) error {
	if m.Per != 0 || m.Unit == "" {
		return fault.Invalid.New("measured_in requires a unit, and replaces per")
	}
	measured := parseUnit(measuredIn)
	measured.things = append(measured.things, parseMeasures(mainMeasures(m)).things...)
	c, err := convertNamed(m, measured, measuredIn)
	if err != nil || c.isAssumed {
		return cmp.Or(err, cannotConvert(measuredIn, m.Unit))
	}
	return setPer(m, c.per)
}

func cannotConvert(measure, unitName string) error {
	return fault.Invalid.New("%s cannot be converted to the unit %q: use another unit, or say with per (--per) how many make one", measure, unitName)
}

// monthIn returns the length of the month for which a maximum is charged, such that twelve make a year.
func monthIn(period *big.Rat) *big.Rat {
	if period.Cmp(big.NewRat(year, 1)) == 0 {
		return big.NewRat(year, 12)
	}
	return big.NewRat(month, 1)
}

// perOf returns a metric's whole divisor.
func perOf(m *pb.UsageMetric) *big.Rat {
	return multiply(new(big.Rat).SetUint64(max(m.Per, 1)), new(big.Rat).SetUint64(max(m.PerMultiplier, 1)))
}

// setPer stores a divisor. The denominator of a fraction goes into the factors.
func setPer(m *pb.UsageMetric, per *big.Rat) error {
	whole, multiplier := new(big.Int).Set(per.Num()), uint64(0)
	if !whole.IsUint64() {
		shift := min(whole.TrailingZeroBits(), 40)
		whole.Rsh(whole, shift)
		multiplier = 1 << shift
	}
	if !whole.IsUint64() {
		return fault.Invalid.New("the unit %q is too large: use a smaller one", m.Unit)
	}
	m.Per, m.PerMultiplier = whole.Uint64(), multiplier
	if per.IsInt() {
		return nil
	}
	m.Terms = termsOf(m)
	for _, t := range slices.Concat(m.Terms, m.Before) {
		factor := new(big.Int).Mul(big.NewInt(cmp.Or(t.Factor, 1)), per.Denom())
		if t.DecimalFactor != "" || !factor.IsInt64() {
			return fault.Invalid.New("the unit %q is too small for the terms of %s: use a larger one", m.Unit, m.Name)
		}
		t.Factor = factor.Int64()
	}
	return nil
}

// overcharge returns how many times its listed price a metric charges. It returns nil if the two agree, or
// if the names do not say.
func (r *reporter) overcharge(m *pb.UsageMetric) *big.Rat {
	names := mainMeasures(m)
	c, err := r.convert(m)
	ignoresTime := isContinuous(m) && isOne(perOf(m))
	if err != nil || c.isAssumed && !ignoresTime || names == nil || m.Unit == "" {
		return nil
	}
	priced := parseUnit(m.Unit)
	saysNothing := len(priced.things) == 0 && isOne(priced.count)
	countsMeasure := !saysNothing && priced.namesOnly(parseMeasures(names))
	if !priced.hasDimension() && !countsMeasure {
		return nil // a "page" may be any number of words
	}
	ratio := new(big.Rat).Quo(c.per, perOf(m))
	least, most := one(), one()
	switch {
	case r == slurmJobs && names[0] == billing:
		least, most = big.NewRat(1, 100_000), big.NewRat(20, 1) // the weight of a core is Slurm's choice
	case priced.hasDimension():
		least, most = big.NewRat(5, 6), big.NewRat(6, 5) // a site may count decimal gigabytes, or months of 730 hours
	}
	if ratio.Cmp(least) >= 0 && ratio.Cmp(most) <= 0 {
		return nil
	}
	return ratio
}

func describeOvercharge(m *pb.UsageMetric, ratio *big.Rat) string {
	share := formatNumber(ratio, 0) + " times"
	if ratio.Cmp(one()) < 0 {
		share = "1/" + formatNumber(new(big.Rat).Inv(ratio), 0) + " of"
	}
	return fmt.Sprintf("%s charges %s its listed price per %s", m.Name, share, m.Unit)
}
