package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// A gauge bills a level over time, and a point sets that level from some time on. A series is one plan and set of labels
// of an instance. An instance runs in one series at a time, so a record stops the gauges of the instance's other series,
// its "siblings". Records may arrive in any order. Each point of a series therefore lies at the time of some record of
// the instance: either a record of that series, or the record that stops it.

// InstanceKey identifies an instance. Projects choose names independently, so it includes the project.
type InstanceKey struct {
	project, resource uint64
	name              string
}

// InstanceOf returns the instance to which a series belongs.
func InstanceOf(s *bill.SeriesNames) InstanceKey {
	return InstanceKey{s.Project, s.Resource, s.Instance}
}

// instanceSeries is an index row that links an instance to one of its series with gauges. A row with only a project
// marks that the project's series from before format 3 have been indexed.
type instanceSeries struct {
	instance InstanceKey
	series   bill.SeriesID
}

func (k *instanceSeries) fields(f kv.Fields) kv.Fields {
	return f.Uint(&k.instance.project, &k.instance.resource).Text(&k.instance.name).Array(k.series[:])
}

// AppendKey implements kv.Key.
func (k instanceSeries) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(kv.AppendUint64Key(b, k.instance.project), k.instance.resource)
	return k.series.AppendKey(kv.StringKey(k.instance.name).AppendKey(b))
}

var instances = kv.NewTable(&schema.Tables, "usage/instance", (*instanceSeries).fields,
	func(k instanceSeries) instanceSeries { return k }, 0)

// maxSiblings is how many combinations of plan, space and consumer an instance with gauges can have.
const maxSiblings = 1000

// siblingSeries returns the other series of the instance, and whether s itself is already indexed.
func (batch *Batch) siblingSeries(s *bill.Series) (others []*bill.Series, known bool) {
	batch.indexInstances(s.Project)
	for row := range instances.From(batch.tx, instanceSeries{instance: InstanceOf(&s.SeriesNames)}) {
		if row.instance != InstanceOf(&s.SeriesNames) {
			break
		}
		if row.series == s.ID {
			known = true
		} else {
			others = append(others, bill.AllSeries.Ref(batch.tx, row.series))
		}
	}
	return others, known
}

func (batch *Batch) indexInstances(project uint64) {
	if batch.indexed[project] {
		return
	}
	batch.indexed[project] = true
	rows := []instanceSeries{{instance: InstanceKey{project: project}}}
	if instances.Ref(batch.tx, rows[0]) != nil {
		return
	}
	for s := range bill.SeriesByProject.Scan(batch.tx, schema.NodeID(project), nil, false) {
		if len(batch.Versions(s.Resource, s.Plan).Gauges()) > 0 {
			rows = append(rows, instanceSeries{InstanceOf(&s.SeriesNames), s.ID})
		}
	}
	for _, row := range rows {
		instances.Put(batch.tx.Tx, row)
	}
}

// setGauges applies the levels of a record to its instance.
func (batch *Batch) setGauges(s *bill.Series, version *priceplan.Version, quantities []*big.Int, at int64) {
	others, isIndexed := batch.siblingSeries(s)
	if !isIndexed {
		instances.Put(batch.tx.Tx, instanceSeries{InstanceOf(&s.SeriesNames), s.ID})
	}
	versions := batch.Versions(s.Resource, s.Plan)
	next := batch.nextPoint(others, at)
	for i := range version.Metrics {
		if m := &version.Metrics[i]; m.Function == priceplan.Gauge {
			if quantities[i].Sign() != 0 {
				batch.stopGaugeBy(s, m.Name, at, next)
			}
			batch.SetGauge(s, versions, m.Name, quantities[i], at)
		}
	}
	// A change of plan is often a stop and a start at the same time. The start wins in either order.
	starts := version.IsRunning(quantities)
	for _, other := range others {
		versions := batch.Versions(other.Resource, other.Plan)
		for _, name := range versions.Gauges() {
			p, ok := bill.LevelAt(batch.tx, bill.PointKey{Series: other.ID, Metric: name, From: at})
			if ok && p.Level.Sign() != 0 && (starts || p.Key.From < at) {
				batch.SetGauge(other, versions, name, new(big.Int), at)
			}
		}
	}
}

// nextPoint returns the time of the first point of the series after a time, or 0.
func (batch *Batch) nextPoint(group []*bill.Series, after int64) (next int64) {
	for _, s := range group {
		for _, name := range batch.Versions(s.Resource, s.Plan).Gauges() {
			newest := bill.PointKey{Series: s.ID, Metric: name, From: schema.MaxTime}
			oldest := bill.PointKey{Series: s.ID, Metric: name, From: after}
			for p := range bill.Points.Between(batch.tx, newest, oldest) {
				if next == 0 || p.Key.From < next {
					next = p.Key.From
				}
			}
		}
	}
	return next
}

// stopGaugeBy makes sure that a level set at the time at does not outlast next, the instance's next point in another
// series. It sets the gauge to 0 at next, unless next is 0 or the gauge has its own point in between or at next.
func (batch *Batch) stopGaugeBy(s *bill.Series, metric string, at, next int64) {
	if next == 0 {
		return
	}
	if p, ok := bill.LevelAt(batch.tx, bill.PointKey{Series: s.ID, Metric: metric, From: next}); !ok || p.Key.From <= at {
		batch.SetGauge(s, batch.Versions(s.Resource, s.Plan), metric, new(big.Int), next)
	}
}

// wasReported reports whether the instance has a point at or before a time.
func (batch *Batch) wasReported(s *bill.Series, at int64) bool {
	others, _ := batch.siblingSeries(s)
	return slices.ContainsFunc(append(others, s), func(one *bill.Series) bool {
		return slices.ContainsFunc(batch.Versions(one.Resource, one.Plan).Gauges(), func(name string) bool {
			_, ok := bill.LevelAt(batch.tx, bill.PointKey{Series: one.ID, Metric: name, From: at})
			return ok
		})
	})
}

// resetGauges rebuilds the points of an instance at one time from the records that end then.
func (batch *Batch) resetGauges(s *bill.Series, at int64, ending []bill.Record) {
	group, _ := batch.siblingSeries(s)
	group = append(group, s)
	next := batch.nextPoint(group, at)
	for _, series := range group {
		versions := batch.Versions(series.Resource, series.Plan)
		for _, name := range versions.Gauges() {
			key := bill.PointKey{Series: series.ID, Metric: name, From: at}
			if bill.Points.Ref(batch.tx, key) == nil {
				continue
			}
			before, _ := bill.LevelAt(batch.tx, bill.PointKey{Series: series.ID, Metric: name, From: at - 1})
			if schema.OrZero(before.Level).Sign() != 0 {
				batch.stopGaugeBy(series, name, at, next)
			}
			batch.SetGauge(series, versions, name, schema.OrZero(before.Level), at)
			bill.Points.Delete(batch.tx.Tx, key)
		}
	}
	for _, r := range ending {
		if i := slices.IndexFunc(group, func(series *bill.Series) bool { return series.ID == r.Series }); i >= 0 && r.SetsGauges() {
			if version := &batch.Versions(group[i].Resource, group[i].Plan)[r.Version-1]; len(version.Gauges()) > 0 {
				batch.setGauges(group[i], version, r.Quantities, at)
			}
		}
	}
}
