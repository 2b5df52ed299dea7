package pricing

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"acquired/fsm/bucket"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Plan is a plan that is being written or checked.
type Plan struct {
	*pb.UsagePlan
	// Reporter is nil if nothing in the cluster says who reports to the plan. Its metrics then decide.
	Reporter *Reporter
	// Assumptions are warnings about units that had to be assumed.
	Assumptions []string
}

// reporter returns who reports to the plan. A queue can only be created after its plan, so a plan is taken
// to be for jobs if all its metrics suit them.
func (p *Plan) reporter() *Reporter {
	if p.Reporter != nil {
		return p.Reporter
	}
	isForSlurm := func(m *pb.UsageMetric) bool {
		isBilling := slices.Equal(mainMeasures(m), []string{billing}) && (m.Per > 1 || parseUnit(m.Unit).time != nil)
		return isBilling && m.Function == "sum" || m.Per != 0 && Slurm.agreesWith(m)
	}
	if slices.ContainsFunc(p.Metrics, isForSlurm) {
		return Slurm
	}
	for _, m := range p.Metrics {
		if mainMeasures(m) != nil && !suitsJobs(m) {
			return Service
		}
	}
	return Jobs
}

// agreesWith reports whether a metric charges its listed price for one of the reporter's measures.
func (r *Reporter) agreesWith(m *pb.UsageMetric) bool {
	_, err := r.convert(m)
	return err == nil && r.find(mainMeasures(m)...) != nil && r.overcharge(m) == nil
}

func suitsJobs(m *pb.UsageMetric) bool {
	if m.Per != 0 {
		return Jobs.agreesWith(m)
	}
	priced := parseUnit(m.Unit)
	if known := Jobs.find(mainMeasures(m)...); known != nil {
		return m.Function == "sum" && (priced.time == nil) == (parseUnit(known.reported).time == nil)
	}
	known := Jobs.findSynonym(m.Name)
	return known != nil && m.Function == "sum" && len(m.Terms) == 0 && priced.isMultipleOf(parseUnit(known.reported))
}

// Derive sets the per of one of the plan's metrics from its unit, unless it has one. stored is
// the metric's previous version, or nil.
func (p *Plan) Derive(m *pb.UsageMetric, stored *pb.UsageMetric) error {
	if m.Per != 0 {
		return nil
	}
	if p.canFollow(m, stored) {
		m.Terms = stored.Terms
		return setPer(m, multiply(perOf(stored), parseUnit(m.Unit).in(parseUnit(stored.Unit))))
	}
	err := p.derive(m)
	if len(m.Prices) == 0 {
		return nil // its unit is only a label
	}
	return err
}

// canFollow reports whether a metric can keep the scale of its previous version, which may hold what no name
// says, such as Slurm's weight of a core.
func (p *Plan) canFollow(m, stored *pb.UsageMetric) bool {
	if stored == nil || m.Unit == "" || stored.Function != m.Function || !parseUnit(m.Unit).isMultipleOf(parseUnit(stored.Unit)) {
		return false
	}
	isSameTerm := func(a, b *pb.UsageTerm) bool {
		return cmp.Or(a.Factor, 1) == cmp.Or(b.Factor, 1) && a.DecimalFactor == b.DecimalFactor && slices.Equal(a.Measures, b.Measures)
	}
	if !slices.EqualFunc(termsOf(m), termsOf(stored), isSameTerm) {
		return false
	}
	return p.problemWith(stored) == ""
}

func (p *Plan) derive(m *pb.UsageMetric) error {
	r := p.reporter()
	if p.missesDrives(m) {
		return fault.Invalid.New("%s", missesDrivesText)
	}
	if r != Service && len(m.Terms) == 0 && r.find(m.Name) == nil {
		if known := cmp.Or(r.findSynonym(m.Name), r.findByUnit(parseUnit(m.Unit))); known != nil {
			return p.deriveSynonym(m, r, known)
		}
	}
	c, err := r.convert(m)
	if err != nil {
		return err
	}
	if c.isAssumed && len(m.Prices) > 0 {
		p.Assumptions = append(p.Assumptions, fmt.Sprintf(
			"the name %s does not say how it converts to %q, so check the example: if it is wrong, give per (--per), or measured_in in a plan file",
			strings.Join(mainMeasures(m), " * "), m.Unit))
	}
	return setPer(m, c.per)
}

// deriveSynonym makes a metric such as "cpu" charge for the measure that is really reported. While the
// reporter is not certain, it also charges for a measure of its own name, which a service would report.
func (p *Plan) deriveSynonym(m *pb.UsageMetric, r *Reporter, known *measure) error {
	own, ownErr := Service.convert(m)
	m.Terms = []*pb.UsageTerm{{Measures: []string{known.name}}}
	c, err := r.convert(m)
	if err != nil {
		m.Terms = nil
		return err
	}
	if p.Reporter == nil && ownErr == nil {
		factor := new(big.Rat).Quo(c.per, own.per)
		if !factor.IsInt() || !factor.Num().IsInt64() {
			m.Terms = nil
			return setPer(m, own.per)
		}
		m.Terms = append(m.Terms, &pb.UsageTerm{Factor: factor.Num().Int64(), Measures: []string{m.Name}})
	}
	return setPer(m, c.per)
}

const missesDrivesText = "drives would not pay this price: they use only the plan " + DrivePlan + " of their tier, such as /resource/storage/hot"

// missesDrives reports whether a metric is meant for drives, but is in a plan that they do not read.
func (p *Plan) missesDrives(m *pb.UsageMetric) bool {
	isStorage := IsTier(p.Resource) || p.Resource == string(bucket.Resource)
	return isStorage && p.Reporter == nil && IsForDrives(m)
}

// IsForDrives reports whether a metric adds up the measure that drives report.
func IsForDrives(m *pb.UsageMetric) bool {
	return m.Function == "sum" && Drives.find(mainMeasures(m)...) != nil
}

// IsForQueues reports whether a metric has a price in the scale of a queue's jobs, which is wrong for Slurm's.
func IsForQueues(m *pb.UsageMetric) bool {
	return len(m.Prices) > 0 && Jobs.agreesWith(m) && Slurm.overcharge(m) != nil
}

// Problems returns a sentence for each price that is not charged as it is listed.
func (p *Plan) Problems() (problems []string) {
	for _, m := range p.Metrics {
		if problem := p.problemWith(m); problem != "" && len(m.Prices) > 0 {
			problems = append(problems, problem)
		}
	}
	return problems
}

func (p *Plan) problemWith(m *pb.UsageMetric) string {
	if p.missesDrives(m) {
		return missesDrivesText
	}
	r := p.reporter()
	if r == Jobs && p.Reporter == nil {
		r = Service // a guess is no ground for a complaint
	}
	if p.isNeverReported(m) {
		return m.Name + " is never charged, because " + r.describeMeasures()
	}
	if ratio := r.overcharge(m); ratio != nil {
		return describeOvercharge(m, ratio)
	}
	// With a per, the unit may be one of the site's own, such as a node-hour.
	if _, err := r.convert(m); err != nil && m.Per <= 1 {
		return err.Error()
	}
	return ""
}

// isNeverReported reports whether the plan's reporter is known, and has none of a metric's terms.
func (p *Plan) isNeverReported(m *pb.UsageMetric) bool {
	if p.Reporter == nil || p.Reporter == Service {
		return false
	}
	isMissing := func(name string) bool { return p.Reporter.find(name) == nil }
	return !slices.ContainsFunc(termsOf(m), func(t *pb.UsageTerm) bool { return !slices.ContainsFunc(t.Measures, isMissing) })
}

// FindMetric returns the metric with a name, or nil. The plan may be nil.
func FindMetric(plan *pb.UsagePlan, name string) *pb.UsageMetric {
	for _, m := range plan.GetMetrics() {
		if m.Name == name {
			return m
		}
	}
	return nil
}
