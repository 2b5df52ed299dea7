package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// An instance runs under one plan and one set of labels at a time. A record for it therefore ends
// whatever the instance's other series were running. Records may arrive in any order, so each point
// of a series lies at the time of some record of the instance: its own, or the one that ends it.

// instanceKey identifies an instance. Projects choose names independently, so it includes the project.
type instanceKey struct {
	project, resource uint64
	name              string
}

func instanceOf(s *bill.SeriesNames) instanceKey {
	return instanceKey{s.Project, s.Resource, s.Instance}
}

// instanceSeries says that a series has gauges of an instance. The row that has only a project marks
// that the project's series from before format 3 have been entered.
type instanceSeries struct {
	instance instanceKey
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

var instances = kv.NewTable(&Schema, "usage/instance", (*instanceSeries).fields,
	func(k instanceSeries) instanceSeries { return k }, 0)

// maxSiblings is how many combinations of plan, space and consumer an instance with gauges can have.
const maxSiblings = 1000

// siblings returns the other series of the instance, and whether s itself is known.
func (c *counting) siblings(s *bill.Series) (others []*bill.Series, known bool) {
	c.indexInstances(s.Project)
	for row := range instances.From(c.tx, instanceSeries{instance: instanceOf(&s.SeriesNames)}) {
		if row.instance != instanceOf(&s.SeriesNames) {
			break
		}
		if row.series == s.ID {
			known = true
		} else {
			others = append(others, bill.AllSeries.Ref(c.tx, row.series))
		}
	}
	return others, known
}

func (c *counting) indexInstances(project uint64) {
	if c.indexed[project] {
		return
	}
	c.indexed[project] = true
	rows := []instanceSeries{{instance: instanceKey{project: project}}}
	if instances.Ref(c.tx, rows[0]) != nil {
		return
	}
	for s := range bill.SeriesByProject.Scan(c.tx, schema.NodeID(project), nil, false) {
		if len(c.versions(s.Resource, s.Plan).Gauges()) > 0 {
			rows = append(rows, instanceSeries{instanceOf(&s.SeriesNames), s.ID})
		}
	}
	for _, row := range rows {
		instances.Put(c.tx.Tx, row)
	}
}

// setGauges applies the levels of a record to its instance.
func (c *counting) setGauges(s *bill.Series, version *plan.Version, quantities []*big.Int, at int64) {
	others, known := c.siblings(s)
	if !known {
		instances.Put(c.tx.Tx, instanceSeries{instanceOf(&s.SeriesNames), s.ID})
	}
	versions, next := c.versions(s.Resource, s.Plan), c.nextPoint(others, at)
	for i := range version.Metrics {
		if m := &version.Metrics[i]; m.Function == plan.Gauge {
			if quantities[i].Sign() != 0 {
				c.endBy(s, m.Name, at, next)
			}
			c.set(s, versions, m.Name, quantities[i], at)
		}
	}
	// A change of plan is often a stop and a start at the same time. The start wins in either order.
	starts := version.IsRunning(quantities)
	for _, other := range others {
		versions := c.versions(other.Resource, other.Plan)
		for _, name := range versions.Gauges() {
			if p, ok := bill.LevelAt(c.tx, bill.PointKey{Series: other.ID, Metric: name, From: at}); ok && p.Level.Sign() != 0 && (starts || p.Key.From < at) {
				c.set(other, versions, name, new(big.Int), at)
			}
		}
	}
}

// nextPoint returns the time of the first point of the series after a time, or 0.
func (c *counting) nextPoint(group []*bill.Series, after int64) (next int64) {
	for _, s := range group {
		for _, name := range c.versions(s.Resource, s.Plan).Gauges() {
			for p := range bill.Points.Between(c.tx, bill.PointKey{Series: s.ID, Metric: name, From: schema.MaxTime}, bill.PointKey{Series: s.ID, Metric: name, From: after}) {
				if next == 0 || p.Key.From < next {
					next = p.Key.From
				}
			}
		}
	}
	return next
}

// endBy sets a gauge to 0 at next, unless it has a point after at and up to then, or next is 0.
func (c *counting) endBy(s *bill.Series, metric string, at, next int64) {
	if next == 0 {
		return
	}
	if p, ok := bill.LevelAt(c.tx, bill.PointKey{Series: s.ID, Metric: metric, From: next}); !ok || p.Key.From <= at {
		c.set(s, c.versions(s.Resource, s.Plan), metric, new(big.Int), next)
	}
}

// wasReported reports whether the instance has a point at or before a time.
func (c *counting) wasReported(s *bill.Series, at int64) bool {
	others, _ := c.siblings(s)
	return slices.ContainsFunc(append(others, s), func(one *bill.Series) bool {
		return slices.ContainsFunc(c.versions(one.Resource, one.Plan).Gauges(), func(name string) bool {
			_, ok := bill.LevelAt(c.tx, bill.PointKey{Series: one.ID, Metric: name, From: at})
			return ok
		})
	})
}

// resetGauges rebuilds the points of an instance at one time from the records that end then.
func (c *counting) resetGauges(s *bill.Series, at int64, ending []bill.Record) {
	group, _ := c.siblings(s)
	group = append(group, s)
	next := c.nextPoint(group, at)
	for _, one := range group {
		versions := c.versions(one.Resource, one.Plan)
		for _, name := range versions.Gauges() {
			key := bill.PointKey{Series: one.ID, Metric: name, From: at}
			if bill.Points.Ref(c.tx, key) == nil {
				continue
			}
			before, _ := bill.LevelAt(c.tx, bill.PointKey{Series: one.ID, Metric: name, From: at - 1})
			if schema.OrZero(before.Level).Sign() != 0 {
				c.endBy(one, name, at, next)
			}
			c.set(one, versions, name, schema.OrZero(before.Level), at)
			bill.Points.Delete(c.tx.Tx, key)
		}
	}
	for _, r := range ending {
		if i := slices.IndexFunc(group, func(one *bill.Series) bool { return one.ID == r.Series }); i >= 0 && r.SetsGauges() {
			if version := &c.versions(group[i].Resource, group[i].Plan)[r.Version-1]; len(version.Gauges()) > 0 {
				c.setGauges(group[i], version, r.Quantities, at)
			}
		}
	}
}
