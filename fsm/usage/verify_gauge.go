package usage

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// instanceAt is an instance at the time of one of its records.
type instanceAt struct {
	instanceKey
	at int64
}

// lastReport is the newest record of an instance.
type lastReport struct {
	at      int64
	running bool
}

// noteReport remembers what a record says about its instance. Records come in the order of their ends.
func (f *verifying) noteReport(s *seriesNames, version *plan.Version, quantities []*big.Int, at int64) {
	if len(version.Gauges()) == 0 {
		return
	}
	running := version.IsRunning(quantities)
	if running {
		f.starters[instanceAt{s.instanceKey(), at}] = s.id()
	}
	if at >= f.newest[s.instanceKey()].at {
		f.newest[s.instanceKey()] = lastReport{at, running}
	}
}

// noteLateFailures adds the records that were too late to be counted: a stop among them still means
// that its instance is not running.
func (f *verifying) noteLateFailures() {
	for one := range failures.All(f.v) {
		s, n := &one.sent, tree.Find(f.v, one.sent.project)
		version := f.versions(one.seen.resource, s.plan).At(s.end)
		if one.reason != late || n == nil || version == nil {
			continue
		}
		if measures, ok := s.scaled(version.Digits); ok {
			f.noteReport(&seriesNames{n.Born, one.seen.resource, s.plan, s.instance, s.space, s.consumer}, version, version.Quantities(measures), s.end)
		}
	}
}

func (f *verifying) comparePoints() {
	var last pointKey
	for p := range points.All(f.v) {
		isNewest := p.key.series != last.series || p.key.metric != last.metric
		last = p.key
		s, _ := allSeries.Get(f.v, p.key.series)
		want, recorded := f.points[p.key]
		delete(f.points, p.key)
		starter, started := f.starters[instanceAt{s.instanceKey(), p.key.from}]
		month, _ := calendar.Month(p.key.from)
		covered := f.covers(s.resource, month, 0)
		// Before format 3, a late record set its level at the start of the first open month.
		carried := !recorded && month == p.key.from
		switch report, reported := f.newest[s.instanceKey()]; {
		case p.level.Sign() == 0 && (!recorded || started && starter != s.id): // another series took over
		case recorded && want.Cmp(p.level) != 0:
			f.find("instance %s of %s in %s has %s at %s from %s, but its record has %s", s.instance, s.ResourcePath, s.ProjectPath, p.key.metric, p.level, calendar.Format(p.key.from), want)
		case !recorded && !carried && covered:
			f.find("instance %s of %s in %s has %s at %s from %s, but no record says so", s.instance, s.ResourcePath, s.ProjectPath, p.key.metric, p.level, calendar.Format(p.key.from))
		case isNewest && p.level.Sign() != 0 && reported && !report.running && (report.at > p.key.from || carried && covered):
			f.find("instance %s of %s in %s is still running, but its newest record stopped it at %s: use acquired usage running stop",
				s.instance, s.ResourcePath, s.ProjectPath, calendar.Format(report.at))
		}
	}
	if len(f.points) > 0 {
		f.find("%d points of gauges are missing", len(f.points))
	}
}

// ran returns what the gauges of a line add up to in its window, and their level at its end.
func (f *verifying) ran(k *lineKey, w plan.Window) (quantity, rate *big.Int) {
	quantity, rate = new(big.Int), new(big.Int)
	for s := range seriesByProject.Scan(f.v, schema.NodeID(k.Project), nil, false) {
		if s.planOf() == k.ProjectPlanKey {
			quantity.Add(quantity, ran(f.v, pointKey{s.id, k.metric, w.To}, w.From))
			p, _ := levelAt(f.v, pointKey{s.id, k.metric, w.To - 1})
			rate = schema.Add(rate, p.level)
		}
	}
	return quantity, rate
}
