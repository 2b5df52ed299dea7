package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Only logs of format 3 and before run this file, so that they replay to the same state.
// Do not change what it does.
//
// A bill covers a month, but an allocation pays only for usage in its own period. If an allocation
// starts or ends within the month, the bill's quantities are therefore split at those times. The
// split is computed from the records when the bill is first settled, and then updated as they arrive.

// split lists the times, in order, at which a bill's quantities are split.
type split struct {
	bill schema.BillKey
	cuts []int64
}

func (s *split) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(s.bill.Fields), &s.cuts, 2*funds.MaxAllocations, func(t *int64, f kv.Fields) kv.Fields { return f.Int(t) })
}

// span is the start and the end of some usage, each rounded down to a cut. That is all that is needed
// to tell which allocations it overlaps.
type span struct{ from, until int64 }

func (s *split) spanOf(start, end int64) span {
	floor := func(t int64) int64 {
		if i, _ := slices.BinarySearch(s.cuts, t+1); i > 0 {
			return s.cuts[i-1]
		}
		return 0
	}
	// An allocation that is valid when the month begins may also pay for its late usage.
	return span{floor(start), max(floor(end), s.bill.Month)}
}

// splitPart is the quantity of a sum or a max in one span.
type splitPart struct {
	key splitKey
	n   *big.Int
}

func (p *splitPart) fields(f kv.Fields) kv.Fields {
	f = f.With(p.key.bill.Fields).Text(&p.key.metric).Uint32(&p.key.revision).Int(&p.key.late, &p.key.from, &p.key.until)
	return schema.BigField(&p.n, f)
}

type splitKey struct {
	bill schema.BillKey
	lineOnBill
	span
}

// AppendKey implements kv.Key.
func (k splitKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint32Key(kv.StringKey(k.metric).AppendKey(k.bill.AppendKey(b)), k.revision)
	return kv.AppendUint64Key(kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(k.late)), uint64(k.from)), uint64(k.until))
}

var (
	splits     = kv.NewTable(&Schema, "usage/split", (*split).fields, func(s split) schema.BillKey { return s.bill }, 0).Filtered()
	splitParts = kv.NewTable(&Schema, "usage/split_part", (*splitPart).fields, func(p splitPart) splitKey { return p.key }, 0)
)

func partsOf(r kv.Reader, key schema.BillKey) (parts []splitPart) {
	for p := range splitParts.From(r, splitKey{bill: key}) {
		if p.key.bill != key {
			break
		}
		parts = append(parts, p)
	}
	return parts
}

// add notes by how much a record raised a sum or a max.
func (s *split) add(tx *command.Tx, r *record, m *plan.Metric, by *big.Int) {
	if by.Sign() == 0 || r.paid || isLateMax(m, r.month) {
		return
	}
	key := splitKey{s.bill, lineOnBill{m.Name, m.Revision, 0}, s.spanOf(r.start, r.key.end)}
	if r.month != 0 {
		key.late, _ = calendar.Month(r.key.end)
	}
	was, _ := splitParts.Get(tx, key)
	splitParts.Put(tx.Tx, splitPart{key, schema.Add(was.n, by)})
}

// rebuild computes the parts from the records that end at or after a time. Usage whose records are
// gone, or beyond MaxRecordsRead, stays unsplit.
func (s *split) rebuild(tx *command.Tx, versions plan.Versions, since int64) {
	for _, p := range partsOf(tx, s.bill) {
		splitParts.Delete(tx.Tx, p.key)
	}
	splits.Put(tx.Tx, *s)
	_, over := calendar.Month(s.bill.Month)
	var billed []record
	for r := range recordsByProject.Scan(tx, schema.NodeID(s.bill.Project), recordKey{end: since}, false) {
		if r.key.end >= over || len(billed) == schema.MaxRecordsRead {
			break
		}
		month, _ := calendar.Month(r.key.end)
		if r.seen.resource == s.bill.Resource && cmp.Or(r.month, month) == s.bill.Month && allSeries.Ref(tx, r.series).plan == s.bill.Plan {
			billed = append(billed, r)
		}
	}
	greatest := make(map[totalKey]*big.Int)
	for _, r := range billed {
		for i := range versions[r.version-1].Metrics {
			m, q := &versions[r.version-1].Metrics[i], r.quantities[i]
			key := totalKey{series: r.series, metric: m.Name, revision: m.Revision, late: r.month}
			if m.Function == plan.Sum {
				s.add(tx, &r, m, q)
			} else if m.Function == plan.Maximum && q.Cmp(schema.ValueOrZero(greatest, key)) > 0 {
				s.add(tx, &r, m, schema.Sub(q, greatest[key]))
				greatest[key] = q
			}
		}
	}
}

// gaugeParts splits the line of a gauge.
func (s *split) gaugeParts(tx *command.Tx, versions plan.Versions, of *share) (parts []splitPart) {
	w := windowOf(versions, &of.key)
	bounds := []int64{w.From}
	for _, cut := range s.cuts {
		if w.From < cut && cut < min(w.To, tx.Time) {
			bounds = append(bounds, cut)
		}
	}
	var group []series
	if len(bounds) > 1 {
		group = slices.DeleteFunc(slices.Collect(seriesByProject.Scan(tx, schema.NodeID(s.bill.Project), nil, false)),
			func(one series) bool { return one.planOf() != s.bill.ProjectPlanKey })
	}
	rest := of.n
	for i, from := range bounds {
		n := rest
		if i+1 < len(bounds) {
			n = new(big.Int)
			for _, one := range group {
				n.Add(n, ran(tx, pointKey{one.id, of.key.metric, bounds[i+1]}, from))
			}
		}
		rest, parts = schema.Sub(rest, n), append(parts, splitPart{splitKey{s.bill, of.onBill(), s.spanOf(from, from)}, n})
	}
	return parts
}

// periodCost is the cost of the usage in a span, in minor units.
type periodCost struct {
	span
	amount *big.Int
}

// costsByPeriod splits the bill at the starts and ends of allocations. The result is ordered by until.
func (b *bill) costsByPeriod(tx *command.Tx, versions plan.Versions, list []funds.Allocation) (costs []periodCost) {
	_, over := calendar.Month(b.key.Month)
	s, shares, since := split{bill: b.key}, b.shares(tx, versions, tx.Time), b.key.Month
	for _, a := range list {
		if a.Start > b.key.Month {
			s.cuts = append(s.cuts, a.Start)
		}
		if a.End < over {
			s.cuts = append(s.cuts, a.End)
		}
	}
	s.cuts = slices.Compact(slices.Sorted(slices.Values(s.cuts)))
	for _, one := range shares {
		since = min(since, usageMonth(one.key.month, one.key.late))
	}
	var parts []splitPart
	if len(s.cuts) > 0 {
		if was, _ := splits.Get(tx, b.key); !slices.Equal(was.cuts, s.cuts) {
			s.rebuild(tx, versions, since)
		}
		parts = partsOf(tx, b.key)
	}
	// What cannot be dated, such as an interval, may be paid by any allocation of its month.
	latest := min(tx.Time, over-1)
	for _, one := range shares {
		rest, own := one.amount(b.payer.Asset), parts
		if one.metric.Function == plan.Gauge {
			own = s.gaugeParts(tx, versions, &one)
		}
		for _, p := range own {
			if p.key.lineOnBill == one.onBill() {
				one.n = p.n
				costs = append(costs, periodCost{p.key.span, one.amount(b.payer.Asset)})
				rest = schema.Sub(rest, costs[len(costs)-1].amount)
			}
		}
		costs = append(costs, periodCost{span{usageMonth(one.key.month, one.key.late), latest}, rest})
	}
	for c := range correctionsByBill.Scan(tx, b.key, nil, false) {
		if c.amount.Sign() > 0 {
			costs = append(costs, periodCost{span{c.key.corrected.Month, latest}, c.amount})
		}
	}
	slices.SortStableFunc(costs, func(a, b periodCost) int { return cmp.Compare(a.until, b.until) })
	return costs
}
