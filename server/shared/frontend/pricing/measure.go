package pricing

import (
	"math/big"
	"slices"
	"time"

	pb "acquired/proto/acquired/v1"
)

// This file infers the meaning of a measure (a quantity in usage records) from the plan that prices it. A metric's
// scale is how much of the measure makes one priced unit, so a price per hour with a scale of 3600 implies that the
// measure is in seconds.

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

// TimeUnit returns the duration that a quantity of 1 of a measure stands for. It returns 0 unless every version of the
// plan that charges for the measure implies the same duration. isPlainTime says that the quantity is only a duration,
// and not multiplied by a size such as a number of cores.
func TimeUnit(versions []*pb.UsagePlan, measure string, isPlainTime bool) time.Duration {
	var found *big.Rat
	for _, version := range versions {
		isPriced, isKnown := false, false
		for _, m := range version.Metrics {
			if !isCharged(m) || !hasMeasure(m, measure) {
				continue
			}
			isPriced = true
			milliseconds := timeUnitIn(ownPart(m), measure, isPlainTime)
			if milliseconds == nil {
				continue
			}
			if found != nil && found.Cmp(milliseconds) != 0 {
				return 0
			}
			found, isKnown = milliseconds, true
		}
		if isPriced && !isKnown { // it may count another unit than the other versions
			return 0
		}
	}
	if found == nil || !found.IsInt() {
		return 0
	}
	return time.Duration(found.Num().Int64()) * time.Millisecond
}

// timeUnitIn is TimeUnit for one metric. It returns milliseconds, or nil.
func timeUnitIn(m *pb.UsageMetric, measure string, isPlainTime bool) *big.Rat {
	names := mainMeasures(withoutCommonFactor(m))
	if m.Function != "sum" || !slices.Contains(names, measure) {
		return nil
	}
	if slurmJobs.agreesWith(m) {
		return big.NewRat(second, 1)
	}
	named := parseMeasures([]string{measure})
	if len(named.values(timePart)) == 1 && isOne(named.count) {
		if scaleAgreesWith(m, named.time) {
			return named.time
		}
		if len(named.things) > 0 { // the scale of core_hours may include the cores of a server
			return nil
		}
	}
	priced := parseUnit(m.Unit)
	if priced.time == nil || priced.size != nil || !priced.isInGrammar() || len(names) > 1 {
		return nil
	}
	period := multiply(priced.time, priced.count)
	measured := unit{time: new(big.Rat).Quo(period, scaleOf(m))}
	// The scale of a "node-hour" may include the size of a node, but only if the quantity has a size too. A "core-hour"
	// with a scale of 3600 counts seconds either way.
	isSecondsOfParts := measured.hasTime(second) && !slices.ContainsFunc(priced.things, isWholeMachine)
	if len(priced.things) > 0 && !isPlainTime && !isSecondsOfParts {
		return nil
	}
	// Any other result may include a weight, or the length of a working day.
	isClockUnit := measured.hasTime(second) || measured.hasTime(minute) || measured.hasTime(hour)
	// A slot is a period shorter than a day, such as "15 minutes", that the records count directly.
	isSlot := isOne(scaleOf(m)) && priced.time.Cmp(big.NewRat(day, 1)) < 0 && period.Cmp(big.NewRat(day, 1)) < 0
	if isClockUnit || isSlot {
		return measured.time
	}
	return nil
}

// scaleAgreesWith reports whether a metric's scale is consistent with named, which is the time in milliseconds that the
// name of its measure states.
func scaleAgreesWith(m *pb.UsageMetric, named *big.Rat) bool {
	priced, scale := parseUnit(m.Unit), scaleOf(m)
	if per, err := ownService.convert(withoutCommonFactor(m)); err == nil && per.Cmp(scale) == 0 {
		return true
	}
	period := multiply(scale, named)
	if priced.time == nil { // such as a session of 90 minutes, but hardly one of 3600 hours
		return period.Cmp(big.NewRat(day, 1)) <= 0
	}
	return slices.ContainsFunc(priced.values(timePart), func(part *big.Rat) bool {
		return multiply(part, priced.count).Cmp(period) == 0
	})
}
