package pricing

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	units "acquired/fsm/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// MetricFor returns the name of the metric that a price in a unit is meant for, or "" if the unit does not say.
// The plan need not have it yet.
func (p *Plan) MetricFor(unitName string) string {
	r := p.reporter()
	if r == Drives && len(p.Metrics) == 0 {
		return r.measures[0].name
	}
	priced := parseUnit(unitName)
	known := r.findByUnit(priced)
	isAnySize := len(priced.things) == 0 && len(p.Metrics) == 0 // a first GiB-month is hardly memory
	if known == nil || isAnySize {
		return ""
	}
	if m := p.metricOf(known.name); m != nil {
		return m.Name
	}
	return known.name
}

// metricOf returns the metric that charges for a measure, or nil.
func (p *Plan) metricOf(measure string) *pb.UsageMetric {
	for _, m := range p.Metrics {
		hasMeasure := slices.ContainsFunc(termsOf(m), func(t *pb.UsageTerm) bool { return slices.Equal(t.Measures, []string{measure}) })
		if hasMeasure && len(m.Prices) > 0 {
			return m
		}
	}
	return nil
}

// Add adds a priced metric to the plan, and derives its per.
func (p *Plan) Add(m *pb.UsageMetric) error {
	if err := p.CheckNewPrice(); err != nil {
		return err
	}
	p.Metrics = append(p.Metrics, m)
	if err := p.Derive(m, nil); err != nil {
		return err
	}
	if p.isNeverReported(m) {
		return fault.Invalid.New("%s would never be charged, because %s", m.Name, p.Reporter.describeMeasures())
	}
	if names := mainMeasures(m); len(names) == 1 {
		if first := p.metricOf(names[0]); first != m && first.Function == m.Function {
			return fault.Invalid.New("the metric %s already charges for %s: change its price instead", first.Name, names[0])
		}
	}
	return nil
}

// CheckNewPrice refuses a price beside Slurm's billing, with which the connector would admit no jobs.
func (p *Plan) CheckNewPrice() error {
	if m := p.metricOf(billing); m != nil && p.reporter() == Slurm {
		return fault.Invalid.New("a Slurm cluster has one price, that of the metric %s: set what GPUs and memory cost in Slurm's TRESBillingWeights", m.Name)
	}
	return nil
}

// Reprice sets one of a metric's prices from a text such as "3" or "3 EUR per GPU-day". If the text has a unit,
// that is what the metric charges for afterwards. per is 0 unless the user has given it.
func (p *Plan) Reprice(m *pb.UsageMetric, price *pb.UsagePrice, text string, per uint64) (err error) {
	amount, unitName := Split(text)
	keepsScale := per == m.Per || per == 0 && (unitName == "" || p.problemWith(m) == "")
	price.Amount, err = units.ParsePrice(text, price.Asset, m.Unit)
	if err == nil && keepsScale {
		return nil
	}
	if price.Amount, err = units.ParsePrice(amount, price.Asset, m.Unit); err != nil {
		return err
	}
	stored := proto.CloneOf(m)
	m.Unit, m.Per, m.PerMultiplier = cmp.Or(unitName, m.Unit), per, 0
	before, after := parseUnit(stored.Unit), parseUnit(m.Unit)
	isSameUnit := after.isMultipleOf(before) && after.in(before).Cmp(one()) == 0
	if !isSameUnit && len(m.Prices)+len(m.ClassPrices) > 1 {
		return fault.Invalid.New("%s has other prices per %s: use that unit, or change them all with acquired price put", m.Name, stored.Unit)
	}
	if p.isNeverReported(m) && slices.Equal(mainMeasures(m), []string{m.Name}) {
		m.Terms = nil // so that the name can be read as a synonym
	}
	if per == 0 && !p.canFollow(m, stored) && p.problemWith(stored) == "" && !p.isConvertible(m) {
		return fault.Invalid.New("%s has the wrong unit: the price is per %s; for another unit, give per (--per)", fault.Quote(text), cmp.Or(stored.Unit, "unit"))
	}
	return p.Derive(m, stored)
}

// isConvertible reports whether a metric's unit is certainly a multiple of its measure.
func (p *Plan) isConvertible(m *pb.UsageMetric) bool {
	r, names := p.reporter(), mainMeasures(m)
	if r.find(names...) != nil {
		_, err := r.convert(m)
		return err == nil
	}
	return names != nil && parseUnit(m.Unit).isMultipleOf(parseMeasures(names))
}
