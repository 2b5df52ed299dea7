package report

import (
	"fmt"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// byPeriod groups a report by the periods around a time, such as its hour, day and month, as Cloud Foundry Abacus does.
// The periods overlap, so rows of different periods must not be added up.
const byPeriod = "period"

func checkPeriod(req *pb.UsageReportRequest) error {
	isByPeriod := slices.Contains(req.By, byPeriod)
	switch {
	case isByPeriod && (req.FromUnixNanos != 0 || req.UntilUnixNanos != 0 || slices.Contains(req.By, "day") || slices.Contains(req.By, "month")):
		return fault.Invalid.New("a report by period cannot be combined with from, until, or grouping by day or month")
	case !isByPeriod && req.AtUnixNanos != 0:
		return fault.Invalid.New(`"at" is only allowed in a report by period`)
	case req.AtUnixNanos != 0 && req.AtUnixNanos < 366*calendar.Day:
		return fault.Invalid.New(`"at" must be a time after 1970`)
	}
	return nil
}

// period is a named period relative to a time, such as "day-1", the day before.
type period struct {
	name     string
	from, to int64
}

// periodsOf returns the second, minute, hour, day and month that contain a time. It also returns the earlier days and
// months within slack, the time for which late records are accepted.
func periodsOf(at, slack int64) (all []period) {
	for _, unit := range [...]struct {
		name   string
		length int64
	}{{"second", calendar.Second}, {"minute", 60 * calendar.Second}, {"hour", schema.Hour}} {
		from := at - at%unit.length
		all = append(all, period{unit.name, from, from + unit.length})
	}
	day := at - at%calendar.Day
	all = append(all, period{"day", day, day + calendar.Day})
	for n := range slack / calendar.Day {
		day -= calendar.Day
		all = append(all, period{fmt.Sprint("day-", n+1), day, day + calendar.Day})
	}
	month, next := calendar.Month(at)
	all = append(all, period{"month", month, next})
	// Divide by the length of the shortest month, rounding up.
	for n := range (slack + 28*calendar.Day - 1) / (28 * calendar.Day) {
		from, to := calendar.Month(month - 1)
		all = append(all, period{fmt.Sprint("month-", n+1), from, to})
		month = from
	}
	return all
}

// periodTotal is the total of one metric of a series in a period.
type periodTotal struct {
	meter.IntervalTotal
	series *bill.Series
	metric *priceplan.Metric
	period period
}

type periodTotalKey struct {
	bill.TotalKey
	period string
}

// maxQuiet is how far the real time can be ahead of the log time, given that an idle leader writes an entry every 15
// minutes. A report may ask for a time that far ahead, and gauges are extrapolated to it.
const maxQuiet = 20 * 60 * calendar.Second

// addPeriods adds the periods around a time, from the records that had arrived by then. Like Abacus,
// it treats each period separately: a maximum is the greatest quantity in the period, and an interval
// uses only the records that end in it.
func (b *builder) addPeriods(scope meter.Scope, history *acl.History, at int64) error {
	if at > b.v.Time+maxQuiet {
		at = b.v.Time
	}
	month, _ := calendar.Month(at)
	periods := periodsOf(at, schema.ClosingPolicyOf(b.v, month).Slack)
	from := periods[len(periods)-1].from
	gauges := newPastGauges(b, at)
	seriesByID, err := b.readSeriesAndGauges(scope.Series(b.v), history, func(s *bill.Series, versions priceplan.Versions, name string) {
		points := gauges.pointsSince(s, name, from)
		for _, p := range periods {
			for _, w := range versions.Windows(name, b.setPeriod(p)) {
				if n := accruedBetween(points, max(w.From, p.from), min(w.To, p.to, at)); n.Sign() != 0 {
					b.addUnlessSummed(s, versions, name, w, n, 0, billedUsage)
				}
			}
		}
	})
	if err != nil {
		return err
	}
	var order []*periodTotal
	totals := make(map[periodTotalKey]*periodTotal)
	err = visitRecords(scope.AllRecords(b.v, from), func(r *bill.Record) {
		s := seriesByID[r.Series]
		if s == nil || r.Counted > at {
			return
		}
		version := &b.versions(s)[r.Version-1]
		for i := range version.Metrics {
			m := &version.Metrics[i]
			for _, p := range periods {
				if m.Function == priceplan.Gauge || r.Key.End < p.from || r.Key.End >= p.to {
					continue
				}
				key := periodTotalKey{bill.TotalKey{Series: s.ID, Metric: m.Name, Revision: m.Revision}, p.name}
				total, ok := totals[key]
				if !ok {
					total = &periodTotal{meter.IntervalTotal{Total: bill.Total{Quantity: new(big.Int)}}, s, m, p}
					totals[key] = total
					order = append(order, total)
				}
				total.add(r, version, i)
			}
		}
	})
	for _, total := range order {
		b.addUnlessSummed(total.series, b.versions(total.series), total.metric.Name, priceplan.Window{Month: b.setPeriod(total.period), Revision: total.metric.Revision},
			total.At(at, total.period.from, total.period.to), 0, chargingOf(total.series))
	}
	return err
}

func (t *periodTotal) add(r *bill.Record, version *priceplan.Version, i int) {
	switch quantity := r.Quantities[i]; t.metric.Function {
	case priceplan.Interval:
		t.IntervalTotal.Add(r, quantity, r.Quantities[version.BeforeIndex(i)], t.period.from, t.period.to)
	case priceplan.Maximum:
		if quantity.Cmp(t.Quantity) > 0 {
			t.Quantity = quantity
		}
	default:
		t.Quantity = new(big.Int).Add(t.Quantity, quantity)
	}
}

// setPeriod sets the period of the rows that are added next, and returns its month.
func (b *builder) setPeriod(p period) int64 {
	b.period = p.name
	month, _ := calendar.Month(p.from)
	return month
}
