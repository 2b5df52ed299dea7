package billing

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/tree"
)

// This file verifies gauges, which are metrics that charge for a level over time, such as the size of a disk. A point
// is a stored level from some time on, in one series (the records with the same instance and labels). An instance is
// running while any of its gauges is not 0.

// instanceAt is an instance at the time of one of its records.
type instanceAt struct {
	meter.InstanceKey
	at int64
}

// lastReport is the newest record of an instance.
type lastReport struct {
	at      int64
	running bool
}

// noteReport remembers what a record says about its instance. Records come in the order of their ends.
func (f *verifier) noteReport(s *bill.Series, version *priceplan.Version, quantities []*big.Int, at int64) {
	if len(version.Gauges()) == 0 {
		return
	}
	instance := meter.InstanceOf(&s.SeriesNames)
	running := version.IsRunning(quantities)
	if running {
		f.starters[instanceAt{instance, at}] = s.ID
	}
	if at >= f.newest[instance].at {
		f.newest[instance] = lastReport{at, running}
	}
}

// noteLateFailures also notes the records that arrived too late to be counted, because such a record still shows that
// its instance has stopped.
func (f *verifier) noteLateFailures() {
	for failure := range meter.Failures.All(f.v) {
		s := &failure.Submitted
		projectNode := tree.Find(f.v, failure.Submitted.Project)
		version := f.versions(failure.Seen.Resource, s.Plan).At(s.End)
		if failure.Reason != meter.ReasonLate || projectNode == nil || version == nil {
			continue
		}
		if measures, ok := s.ScaledMeasures(version.Digits); ok {
			names := bill.SeriesNames{
				Project: projectNode.NodeID, Resource: failure.Seen.Resource, Plan: s.Plan,
				Instance: s.Instance, Space: s.Space, Consumer: s.Consumer,
			}
			f.noteReport(&bill.Series{ID: names.Hash(), SeriesNames: names}, version, version.Quantities(measures), s.End)
		}
	}
}

// comparePoints checks each stored point against the record that set it. It also reports instances that are still
// running although their newest record stopped them.
func (f *verifier) comparePoints() {
	var last bill.PointKey
	for p := range bill.Points.All(f.v) {
		isNewest := p.Key.Series != last.Series || p.Key.Metric != last.Metric
		last = p.Key
		s, _ := bill.AllSeries.Get(f.v, p.Key.Series)
		want, recorded := f.points[p.Key]
		delete(f.points, p.Key)
		starter, started := f.starters[instanceAt{meter.InstanceOf(&s.SeriesNames), p.Key.From}]
		month, _ := calendar.Month(p.Key.From)
		hasRecords := f.hasRecordsOf(s.Resource, month, 0)
		// Before format 3, a late record set its level at the start of the first open month.
		carried := !recorded && month == p.Key.From
		switch report, reported := f.newest[meter.InstanceOf(&s.SeriesNames)]; {
		// A level of 0 needs no record of its own, because it is also set when another series takes over the instance.
		case p.Level.Sign() == 0 && (!recorded || started && starter != s.ID):
		case recorded && want.Cmp(p.Level) != 0:
			f.addFinding("instance %s of %s in %s: gauge %s is stored as %s from %s, but its record says %s",
				s.Instance, s.ResourcePath, s.ProjectPath, p.Key.Metric, p.Level, calendar.Format(p.Key.From), want)
		case !recorded && !carried && hasRecords:
			f.addFinding("instance %s of %s in %s: gauge %s is stored as %s from %s, but there is no record for that",
				s.Instance, s.ResourcePath, s.ProjectPath, p.Key.Metric, p.Level, calendar.Format(p.Key.From))
		case isNewest && p.Level.Sign() != 0 && reported && !report.running && (report.at > p.Key.From || carried && hasRecords):
			f.addFinding("instance %s of %s in %s is still running, but its newest record stopped it at %s: use acquired usage running stop",
				s.Instance, s.ResourcePath, s.ProjectPath, calendar.Format(report.at))
		}
	}
	if len(f.points) > 0 {
		f.addFinding("%d gauge readings are missing", len(f.points))
	}
}

// sumGauges returns what the gauges of a line add up to in its window, and their level at its end.
func (f *verifier) sumGauges(k *bill.LineKey, w priceplan.Window) (quantity, rate *big.Int) {
	quantity, rate = new(big.Int), new(big.Int)
	for s := range bill.SeriesByProject.Scan(f.v, schema.NodeID(k.Project), nil, false) {
		if s.PlanKey() == k.ProjectPlanKey {
			quantity.Add(quantity, bill.GaugeQuantity(f.v, bill.PointKey{Series: s.ID, Metric: k.Metric, From: w.To}, w.From))
			p, _ := bill.LevelAt(f.v, bill.PointKey{Series: s.ID, Metric: k.Metric, From: w.To - 1})
			rate = schema.Add(rate, p.Level)
		}
	}
	return quantity, rate
}
