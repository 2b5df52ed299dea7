package report

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
)

// pastGauges reads gauges as they were known at a past time, ignoring the records that were counted later. A gauge,
// such as disk space, is stored as points, each of which sets its level from some time on. A point does not store when
// it was counted. But it lies at the end time of a record of the same instance, and the record does.
type pastGauges struct {
	*builder
	at      int64
	changes map[projectInstant]map[meter.InstanceKey][]bill.Record
}

type projectInstant struct {
	project uint64
	nanos   int64
}

func newPastGauges(b *builder, at int64) *pastGauges {
	return &pastGauges{builder: b, at: at, changes: make(map[projectInstant]map[meter.InstanceKey][]bill.Record)}
}

// pointsSince returns the points that set a gauge's level from a time on, newest first.
func (g *pastGauges) pointsSince(s *bill.Series, metric string, from int64) (points []bill.Point) {
	for p := range bill.PointsUntil(g.v, bill.PointKey{Series: s.ID, Metric: metric, From: g.at}) {
		p.Level = g.pastLevel(s, p)
		if p.Level == nil {
			continue
		}
		points = append(points, p)
		if p.Key.From <= from {
			break
		}
	}
	return points
}

// pastLevel returns the level that a point had at the time g.at, or nil if the point did not exist yet.
func (g *pastGauges) pastLevel(s *bill.Series, p bill.Point) (level *big.Int) {
	if g.at >= g.v.Time {
		return p.Level
	}
	records := g.changedRecords(projectInstant{s.Project, p.Key.From})[meter.InstanceOf(&s.SeriesNames)]
	if !slices.ContainsFunc(records, g.isCountedLater) {
		return p.Level
	}
	for _, r := range records {
		if g.isCountedLater(r) {
			continue
		}
		version := &g.versions(bill.AllSeries.Ref(g.v, r.Series))[r.Version-1]
		if r.Series != s.ID {
			// Another series of the instance ends this one, but a start wins over a stop at the same time.
			if level == nil || version.IsRunning(r.Quantities) {
				level = new(big.Int)
			}
			continue
		}
		for i := range version.Metrics {
			if version.Metrics[i].Name == p.Key.Metric {
				level = r.Quantities[i]
			}
		}
	}
	return level
}

func (g *pastGauges) isCountedLater(r bill.Record) bool { return r.Counted > g.at }

// changedRecords returns the records that set gauges at an instant, in the order of their arrival.
// It returns nil if no record of that instant was counted later.
func (g *pastGauges) changedRecords(when projectInstant) map[meter.InstanceKey][]bill.Record {
	byInstance, ok := g.changes[when]
	if ok {
		return byInstance
	}
	var records []bill.Record
	for r := range bill.RecordsByProject.Scan(g.v, schema.NodeID(when.project), bill.RecordKey{End: when.nanos}, false) {
		if r.Key.End != when.nanos {
			break
		}
		records = append(records, r)
	}
	if slices.ContainsFunc(records, g.isCountedLater) {
		byInstance = make(map[meter.InstanceKey][]bill.Record)
		for _, r := range records {
			s := bill.AllSeries.Ref(g.v, r.Series)
			if r.SetsGauges() && len(g.versions(s)[r.Version-1].Gauges()) > 0 {
				instance := meter.InstanceOf(&s.SeriesNames)
				byInstance[instance] = append(byInstance[instance], r)
			}
		}
	}
	g.changes[when] = byInstance
	return byInstance
}

// accruedBetween returns the quantity of a gauge between two times. The newest point is first.
func accruedBetween(points []bill.Point, from, until int64) *big.Int {
	sum := new(big.Int)
	for _, p := range points {
		if until <= from {
			break
		}
		sum.Add(sum, bill.LevelOver(p.Level, max(p.Key.From, from), until))
		until = min(until, p.Key.From)
	}
	return sum
}
