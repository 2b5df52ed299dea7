package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
)

// buffer holds the rows of bills (lines and daily items) that a list of records has changed, so that each row is written
// only once. It is used only for bills that nothing reads before the list ends. That excludes imports, and plans with
// gauges or intervals.
type buffer struct {
	// plans caches isBuffered. It is nil unless a list is being counted.
	plans    map[schema.ProjectPlanKey]bool
	lines    map[bill.LineKey]*bill.Line
	order    []*bill.Line
	counters []*item.Counter
}

// startBuffering must be followed by flush, unless the command is refused. No record may be undone in between.
func (batch *Batch) startBuffering(records int, options CountOptions) {
	if batch.tx.Format < item.Format || records < 2 {
		return
	}
	batch.sums.Buffer()
	if !options.imported {
		batch.buffer = buffer{plans: make(map[schema.ProjectPlanKey]bool), lines: make(map[bill.LineKey]*bill.Line)}
	}
}

func (batch *Batch) flush() {
	batch.sums.Flush(batch.tx)
	for _, l := range batch.buffer.order {
		bill.Lines.Put(batch.tx.Tx, *l)
	}
	for _, counter := range batch.buffer.counters {
		counter.Flush()
	}
	batch.buffer = buffer{}
}

// isBuffered reports whether the changes to the bills of a series wait for flush.
func (batch *Batch) isBuffered(s *bill.Series) bool {
	if batch.buffer.plans == nil {
		return false
	}
	key := schema.ProjectPlanKey{Resource: s.Resource, Plan: s.Plan}
	buffered, known := batch.buffer.plans[key]
	if !known {
		buffered = !slices.ContainsFunc(batch.Versions(s.Resource, s.Plan), hasContinuousMetric)
		batch.buffer.plans[key] = buffered
	}
	return buffered
}

func hasContinuousMetric(version priceplan.Version) bool {
	return slices.ContainsFunc(version.Metrics, func(m priceplan.Metric) bool { return m.IsContinuous() })
}

// bufferItems makes the new counter of a series wait for flush, if it can.
func (batch *Batch) bufferItems(s *bill.Series, counter *item.Counter) {
	if batch.isBuffered(s) {
		counter.Buffer()
		batch.buffer.counters = append(batch.buffer.counters, counter)
	}
}

// addToLine adds to the line of a sum or a max.
func (batch *Batch) addToLine(s *bill.Series, key bill.LineKey, quantity *big.Int) {
	if l := batch.buffer.lines[key]; l != nil {
		l.Quantity.Add(l.Quantity, quantity)
		return
	}
	l := batch.lineAt(s, key)
	l.Quantity = schema.Add(l.Quantity, quantity)
	if !batch.isBuffered(s) {
		bill.Lines.Put(batch.tx.Tx, l)
		return
	}
	buffered := new(l)
	batch.buffer.lines[key] = buffered
	batch.buffer.order = append(batch.buffer.order, buffered)
}
