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

// Derive sets the per of each metric that has none from its unit. stored is the plan's previous version, or nil.
func (p *Plan) Derive(stored *pb.UsagePlan) error {
	// A stored per says more about the reporter than a missing one.
	evidence := slices.Clone(p.Metrics)
	for i, m := range p.Metrics {
		if old := FindMetric(stored, m.Name); old != nil && m.Per == 0 {
			evidence[i] = old
		}
	}
	p.guessed = guessReporter(evidence)
	for _, m := range p.Metrics {
		if m.Per != 0 {
			continue
		}
		old := FindMetric(stored, m.Name)
		if err := p.deriveAfter(m, old); err != nil && len(m.Prices) > 0 { // without a price, a unit is only a label
			return err
		}
		if old != nil && old.Unit == m.Unit {
			p.compareWithStored(m, old)
		}
	}
	return nil
}

// compareWithStored warns if a missing per has changed a metric's scale, or has kept one that its unit does not give.
func (p *Plan) compareWithStored(m, stored *pb.UsageMetric) {
	before, after := perOf(stored), perOf(m)
	fresh, err := p.reporter().convert(m)
	switch {
	case before.Cmp(after) != 0:
		p.assume(m, "the per of %s changes from %s to %s, to match its unit: to keep it, give per", m.Name, before.RatString(), after.RatString())
	case err != nil || fresh.per.Cmp(after) != 0:
		p.assume(m, "%s keeps its per of %s: to change it, give per or measured_in", m.Name, after.RatString())
	}
}

func (p *Plan) assume(m *pb.UsageMetric, format string, args ...any) {
	if isCharged(m) {
		p.assumptions = append(p.assumptions, fmt.Sprintf(format, args...))
	}
}

// deriveAfter sets a metric's per, unless it has one. stored is its previous version, or nil.
func (p *Plan) deriveAfter(m, stored *pb.UsageMetric) error {
	switch {
	case m.Per != 0:
		return nil
	case p.canFollow(m, stored):
		m.Terms = stored.Terms
		return setPer(m, multiply(perOf(stored), parseUnit(m.Unit).in(parseUnit(stored.Unit))))
	}
	hadTerms := len(m.Terms) > 0
	if err := p.deriveFromUnit(m); err != nil {
		return err
	}
	if !hadTerms && lacksOnlyOwnName(m, stored) {
		m.Terms = stored.Terms // so that an unchanged file adds no version
	}
	return nil
}

// lacksOnlyOwnName reports whether a stored metric differs only by the term that deriveSynonym adds while
// the reporter is not certain.
func lacksOnlyOwnName(m, stored *pb.UsageMetric) bool {
	if len(m.Terms) != 1 || len(stored.GetTerms()) != 2 || perOf(m).Cmp(perOf(stored)) != 0 {
		return false
	}
	return isSameTerm(m.Terms[0], stored.Terms[0]) && slices.Equal(stored.Terms[1].Measures, []string{m.Name})
}

func isSameTerm(a, b *pb.UsageTerm) bool {
	return cmp.Or(a.Factor, 1) == cmp.Or(b.Factor, 1) && a.DecimalFactor == b.DecimalFactor && slices.Equal(a.Measures, b.Measures)
}

// canFollow reports whether a metric can keep the scale of its previous version, which may hold what no name
// says, such as Slurm's weight of a core.
func (p *Plan) canFollow(m, stored *pb.UsageMetric) bool {
	if stored == nil || m.Unit == "" || stored.Function != m.Function || p.problemWith(stored) != "" {
		return false
	}
	before, after := parseUnit(stored.Unit), parseUnit(m.Unit)
	if !after.isMultipleOf(before) || !slices.EqualFunc(termsOf(m), termsOf(stored), isSameTerm) {
		return false
	}
	if isOne(after.in(before)) || slices.Equal(mainMeasures(m), []string{billing}) {
		return true
	}
	mayDescribeThing := len(after.things) > 0 && after.count.Cmp(before.count) != 0 && !isPlainCount(m.Unit)
	changesOnlyCount := after.in(before).Cmp(new(big.Rat).Quo(after.count, before.count)) == 0
	keepsSizeOrTime := after.hasDimension() && changesOnlyCount // such as a site's decimal gigabyte
	return !mayDescribeThing && (keepsSizeOrTime || !p.isConvertible(m))
}

// isConvertible reports whether a metric's unit is certainly a multiple of its measure.
func (p *Plan) isConvertible(m *pb.UsageMetric) bool {
	r, names := p.reporter(), mainMeasures(m)
	c, err := r.convert(m)
	if err != nil || c.isAssumed || names == nil {
		return false
	}
	priced := parseUnit(m.Unit)
	return r.find(names...) != nil || priced.hasDimension() && !isContinuous(m) || priced.isMultipleOf(parseMeasures(names))
}

func (p *Plan) deriveFromUnit(m *pb.UsageMetric) error {
	r := p.reporter()
	if p.missesDrives(m) {
		return fault.Invalid.New("%s", missesDrivesText)
	}
	if r != ownService && len(m.Terms) == 0 && r.find(m.Name) == nil {
		if known := cmp.Or(r.findSynonym(m.Name), r.findByUnit(parseUnit(m.Unit))); known != nil {
			return p.deriveSynonym(m, r, known)
		}
	}
	c, err := r.convert(m)
	if err != nil {
		return err
	}
	names := mainMeasures(m)
	if c.isAssumed && isPlainCount(m.Unit) && !isOne(c.per) {
		p.assume(m, "for %s, a quantity of %s is taken to be %q: if the example is wrong, give per (--per)",
			strings.Join(names, " * "), c.per.RatString(), m.Unit)
	} else if c.isAssumed {
		p.assume(m, "%s is taken to be in the unit of its price, %q: if the example is wrong, give per (--per), or measured_in in a plan file",
			strings.Join(names, " * "), m.Unit)
	}
	if known := r.find(names...); known != nil && p.known == nil && !isOne(c.per) {
		p.assume(m, "%s is taken to be in %s, as %s report it: if your own records are in %s, give --per 1 (in a plan file, per: 1)",
			known.name, known.reported, r.name, m.Unit)
	}
	return setPer(m, c.per)
}

// deriveSynonym makes a metric such as "cpu" charge for the measure that is really reported. While the
// reporter is not certain, it also charges for a measure of its own name, which a service would report.
func (p *Plan) deriveSynonym(m *pb.UsageMetric, r *reporter, known *measure) error {
	own, ownErr := ownService.convert(m)
	m.Terms = []*pb.UsageTerm{{Measures: []string{known.name}}}
	c, err := r.convert(m)
	if err != nil {
		m.Terms = nil
		return err
	}
	if p.known == nil && ownErr == nil {
		factor := new(big.Rat).Quo(c.per, own.per)
		if !factor.IsInt() || !factor.Num().IsInt64() {
			m.Terms = nil
			return setPer(m, own.per)
		}
		m.Terms = append(m.Terms, &pb.UsageTerm{Factor: factor.Num().Int64(), Measures: []string{m.Name}})
	}
	return setPer(m, c.per)
}
