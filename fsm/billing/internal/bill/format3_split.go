package bill

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Only logs of format 3 and before run this file, so that they replay to the same state.
// Do not change what it does.
//
// A bill covers a month, but an allocation pays only for usage in its own period. If an allocation
// starts or ends within the month, the bill's quantities are therefore split at those times. The
// split is computed from the records when the bill is first settled, and then updated as they arrive.

// Split lists the times, in order, at which a bill's quantities are split.
type Split struct {
	bill schema.BillKey
	cuts []int64
}

func (s *Split) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(s.bill.Fields), &s.cuts, 2*funds.MaxAllocations, func(t *int64, f kv.Fields) kv.Fields { return f.Int(t) })
}

// span is the start and the end of some usage, each rounded down to a cut. That is all that is needed
// to tell which allocations it overlaps.
type span struct{ from, until int64 }

func (s *Split) spanOf(start, end int64) span {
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
	f = f.With(p.key.bill.Fields).Text(&p.key.Metric).Uint32(&p.key.Revision).Int(&p.key.Late, &p.key.from, &p.key.until)
	return schema.BigField(&p.n, f)
}

type splitKey struct {
	bill schema.BillKey
	LineID
	span
}

// AppendKey implements kv.Key.
func (k splitKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint32Key(kv.StringKey(k.Metric).AppendKey(k.bill.AppendKey(b)), k.Revision)
	return kv.AppendUint64Key(kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(k.Late)), uint64(k.from)), uint64(k.until))
}

var (
	// Splits has the bills in whose month an allocation starts or ends.
	Splits     = kv.NewTable(&schema.Tables, "usage/split", (*Split).fields, func(s Split) schema.BillKey { return s.bill }, 0).Filtered()
	splitParts = kv.NewTable(&schema.Tables, "usage/split_part", (*splitPart).fields, func(p splitPart) splitKey { return p.key }, 0)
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

// Add notes by how much a record raised a sum or a max.
func (s *Split) Add(tx *command.Tx, r *Record, m *priceplan.Metric, by *big.Int) {
	if by.Sign() == 0 || r.Paid || IsLateMax(m, r.Month) {
		return
	}
	key := splitKey{s.bill, LineID{m.Name, m.Revision, 0}, s.spanOf(r.Start, r.Key.End)}
	if r.Month != 0 {
		key.Late, _ = calendar.Month(r.Key.End)
	}
	was, _ := splitParts.Get(tx, key)
	splitParts.Put(tx.Tx, splitPart{key, schema.Add(was.n, by)})
}

// rebuild computes the parts from the records that end at or after a time. Usage whose records are
// gone, or beyond MaxRecordsRead, stays unsplit.
func (s *Split) rebuild(tx *command.Tx, versions priceplan.Versions, since int64) {
	for _, p := range partsOf(tx, s.bill) {
		splitParts.Delete(tx.Tx, p.key)
	}
	Splits.Put(tx.Tx, *s)
	_, over := calendar.Month(s.bill.Month)
	var billed []Record
	for r := range RecordsByProject.Scan(tx, schema.NodeID(s.bill.Project), RecordKey{End: since}, false) {
		if r.Key.End >= over || len(billed) == schema.MaxRecordsRead {
			break
		}
		month, _ := calendar.Month(r.Key.End)
		if r.Seen.Resource == s.bill.Resource && cmp.Or(r.Month, month) == s.bill.Month && AllSeries.Ref(tx, r.Series).Plan == s.bill.Plan {
			billed = append(billed, r)
		}
	}
	greatest := make(map[TotalKey]*big.Int)
	for _, r := range billed {
		for i := range versions[r.Version-1].Metrics {
			m, q := &versions[r.Version-1].Metrics[i], r.Quantities[i]
			key := TotalKey{Series: r.Series, Metric: m.Name, Revision: m.Revision, Late: r.Month}
			if m.Function == priceplan.Sum {
				s.Add(tx, &r, m, q)
			} else if m.Function == priceplan.Maximum && q.Cmp(schema.ValueOrZero(greatest, key)) > 0 {
				s.Add(tx, &r, m, schema.Sub(q, greatest[key]))
				greatest[key] = q
			}
		}
	}
}

// gaugeParts splits the line of a gauge.
func (s *Split) gaugeParts(tx *command.Tx, versions priceplan.Versions, of *LineUsage) (parts []splitPart) {
	w := WindowOf(versions, &of.Key)
	bounds := []int64{w.From}
	for _, cut := range s.cuts {
		if w.From < cut && cut < min(w.To, tx.Time) {
			bounds = append(bounds, cut)
		}
	}
	var group []Series
	if len(bounds) > 1 {
		group = slices.DeleteFunc(slices.Collect(SeriesByProject.Scan(tx, schema.NodeID(s.bill.Project), nil, false)),
			func(one Series) bool { return one.PlanKey() != s.bill.ProjectPlanKey })
	}
	rest := of.Quantity
	for i, from := range bounds {
		n := rest
		if i+1 < len(bounds) {
			n = new(big.Int)
			for _, one := range group {
				n.Add(n, GaugeQuantity(tx, PointKey{one.ID, of.Key.Metric, bounds[i+1]}, from))
			}
		}
		rest, parts = schema.Sub(rest, n), append(parts, splitPart{splitKey{s.bill, of.ID(), s.spanOf(from, from)}, n})
	}
	return parts
}

// periodCost is the cost of the usage in a span, in minor units.
type periodCost struct {
	span
	amount *big.Int
}

// costsByPeriod splits the bill at the starts and ends of allocations. The result is ordered by until.
func (b *Bill) costsByPeriod(tx *command.Tx, versions priceplan.Versions, list []funds.Allocation) (costs []periodCost) {
	_, over := calendar.Month(b.Key.Month)
	s, shares, since := Split{bill: b.Key}, b.LineUsages(tx, versions, tx.Time), b.Key.Month
	for _, a := range list {
		if a.Start > b.Key.Month {
			s.cuts = append(s.cuts, a.Start)
		}
		if a.End < over {
			s.cuts = append(s.cuts, a.End)
		}
	}
	s.cuts = slices.Compact(slices.Sorted(slices.Values(s.cuts)))
	for _, one := range shares {
		since = min(since, UsageMonth(one.Key.Month, one.Key.Late))
	}
	var parts []splitPart
	if len(s.cuts) > 0 {
		if was, _ := Splits.Get(tx, b.Key); !slices.Equal(was.cuts, s.cuts) {
			s.rebuild(tx, versions, since)
		}
		parts = partsOf(tx, b.Key)
	}
	// What cannot be dated, such as an interval, may be paid by any allocation of its month.
	latest := min(tx.Time, over-1)
	for _, one := range shares {
		rest, own := one.Amount(b.Payer.Asset), parts
		if one.Metric.Function == priceplan.Gauge {
			own = s.gaugeParts(tx, versions, &one)
		}
		for _, p := range own {
			if p.key.LineID == one.ID() {
				one.Quantity = p.n
				costs = append(costs, periodCost{p.key.span, one.Amount(b.Payer.Asset)})
				rest = schema.Sub(rest, costs[len(costs)-1].amount)
			}
		}
		costs = append(costs, periodCost{span{UsageMonth(one.Key.Month, one.Key.Late), latest}, rest})
	}
	for c := range correctionsByBill.Scan(tx, b.Key, nil, false) {
		if c.Amount.Sign() > 0 {
			costs = append(costs, periodCost{span{c.Key.Corrected.Month, latest}, c.Amount})
		}
	}
	slices.SortStableFunc(costs, func(a, b periodCost) int { return cmp.Compare(a.until, b.until) })
	return costs
}
