package pricing

import (
	"cmp"
	"math/big"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// The release of format 6 multiplied all numbers, times and sizes of a unit, and a sum's year had 365/30 months.
// This file recognizes the scales that it stored. It never derives a new one.

// hasFormat6Scale reports whether a stored metric is what format 6 made of a written one.
func hasFormat6Scale(stored, written *pb.UsageMetric, measured unit) bool {
	priced, accrued := parseUnit(written.Unit), accrue(written, measured)
	if written.Function == "max" && measured.time == nil && priced.hasTime(year) {
		accrued.time = big.NewRat(year, 12)
	}
	scaled := proto.CloneOf(written)
	err := setPer(scaled, priced.dividedBy(accrued))
	return err == nil && perOf(scaled).Cmp(perOf(stored)) == 0 && hasSameTerms(scaled, stored)
}

// wronglyScaled returns a metric as it was written if format 6 has scaled it wrongly, and otherwise nil.
func wronglyScaled(stored *pb.UsageMetric) *pb.UsageMetric {
	stored = ownPart(stored)
	written := withoutCommonFactor(stored)
	names := mainMeasures(written)
	isUnscaled := isOne(perOf(stored)) && hasSameTerms(written, stored)
	if names == nil || isUnscaled {
		return nil
	}
	for _, measured := range possibleUnits(written) {
		if hasFormat6Scale(stored, written, measured) && isProductWrong(stored, measured) {
			return written
		}
	}
	return nil
}

// ownPart returns a metric without the term that deriveSynonym has added for a possible queue.
func ownPart(m *pb.UsageMetric) *pb.UsageMetric {
	own := &pb.UsageMetric{Name: m.Name, Unit: m.Unit, Function: m.Function}
	if len(m.Terms) != 2 || !queueJobs.hasAddedSynonym(own, m) || parseMeasures([]string{m.Name}).time == nil {
		return m
	}
	if err := setPer(own, multiply(perOf(m), big.NewRat(1, cmp.Or(m.Terms[1].Factor, 1)))); err != nil {
		return m
	}
	return own
}

// possibleUnits returns the units that a metric's measure may have. If its name lacks a time or size, they
// include what measured_in, which is not stored, may have said.
func possibleUnits(m *pb.UsageMetric) []unit {
	priced, named := parseUnit(m.Unit), parseMeasures(mainMeasures(m))
	possible := []unit{named}
	if named.time == nil && m.Function == "sum" && (priced.repeatsDimension() || priced.hasTime(year)) {
		for _, milliseconds := range []int64{1, second, minute, hour, day, month} {
			named.time = big.NewRat(milliseconds, 1)
			// What format 6 made of an "8-hour day" in days is also the right per for milliseconds.
			if priced.time != nil && named.time.Cmp(slices.MaxFunc(priced.values(timePart), (*big.Rat).Cmp)) < 0 {
				possible = append(possible, named)
			}
		}
	}
	if named.size == nil && len(priced.values(sizePart)) == 1 {
		for _, measured := range slices.Clone(possible) {
			for _, bytes := range []int64{1, 1 << 10, 1 << 20, 1 << 30, 1 << 40} {
				measured.size = big.NewRat(bytes, 1)
				possible = append(possible, measured)
			}
		}
	}
	if known := queueJobs.find(mainMeasures(m)...); known != nil && priced.repeatsDimension() {
		possible = append(possible, parseUnit(known.reported))
	}
	return possible
}

// isProductWrong reports whether the product of a unit's words is certainly not its size. That of
// "100 GB per 30 days" is right, although the grammar does not have it.
func isProductWrong(m *pb.UsageMetric, measured unit) bool {
	priced, accrued := parseUnit(m.Unit), accrue(m, measured)
	if !priced.hasDimensionsOf(accrued) {
		return accrued.time != nil && len(priced.values(timePart)) > 1
	}
	mixesMonthsAndYears := priced.hasTime(year) && measured.hasTime(month) || priced.hasTime(month) && measured.hasTime(year)
	isWrittenAsProduct := slices.Contains(priced.things, "x") && slices.Contains(priced.things, singular(m.Name))
	hasTwoBareCounts := !priced.hasDimension() && len(priced.values(countPart)) > 1 && !isWrittenAsProduct
	return priced.repeatsDimension() || mixesMonthsAndYears || hasTwoBareCounts || numberPairPattern().MatchString(m.Unit) ||
		isNumberOfName(priced.count, accrued) || isPack(m.Unit, accrued) || needsCoreCount(priced, accrued)
}

// isNumberOfName reports whether a number is part of a measure's name, as in rtx_4090_hours.
func isNumberOfName(number *big.Rat, measured unit) bool {
	return !isOne(number) && slices.Contains(measured.things, number.RatString())
}

// isPack reports whether a unit is one of the measured things with its contents, as "kit of 50" is for kits.
func isPack(unitName string, measured unit) bool {
	before, after, _ := strings.Cut(unitName, " of ")
	pack, contents := parseUnit(before), parseUnit(after)
	isMeasured := len(pack.things) > 0 && pack.namesOnly(measured)
	return isMeasured && !isOne(contents.count) && contents.isMultipleOf(unit{})
}

// needsCoreCount reports whether cores are measured, but nodes are priced.
func needsCoreCount(priced, measured unit) bool {
	isCores := slices.Contains(measured.things, "core") && !slices.Contains(measured.things, "node")
	return isCores && slices.Contains(priced.things, "node") && !slices.Contains(priced.things, "core")
}

// withoutCommonFactor returns a copy of a metric without the factor that setPer may have put into its terms.
func withoutCommonFactor(m *pb.UsageMetric) *pb.UsageMetric {
	plain := proto.CloneOf(m)
	terms := slices.Concat(plain.Terms, plain.Before)
	common := new(big.Int)
	for _, t := range terms {
		common.GCD(nil, nil, common, big.NewInt(cmp.Or(t.Factor, 1)))
	}
	for _, t := range terms {
		t.Factor /= common.Int64()
	}
	return plain
}
