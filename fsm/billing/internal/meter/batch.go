package meter

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/tree"
)

// A usage record belongs to a series (a plan and a set of labels), and adds to the monthly bill of its project. To count
// a record is to add it to that bill. Maps with a uint64 key use the unique id (NodeID) of a project or resource.

// Batch counts or corrects the records of one command. It caches what it reads, and remembers which bills
// have changed.
type Batch struct {
	tx     *command.Tx
	plans  map[schema.ProjectPlanKey]priceplan.Versions
	billed map[schema.BillKey]bool
	// failed marks the resources that have stored failed records.
	failed map[uint64]bool
	Bills  []schema.BillKey
	// open is the start of the first month that is not closed.
	open int64
	// warning is about the record that was counted last.
	warning string
	// original is the record that the last duplicate repeats.
	original bill.RecordKey
	toPay    []recordToPay

	// snapshots holds bills as they were before the command, for BookCorrections to compare. It has the bills of closed
	// months and, with ListChanges, of open months too. It omits months that an import rewrites.
	snapshots   []billSnapshot
	watched     map[schema.BillKey]bool
	ListChanges bool
	// Reason explains the changes of a batch without a cause, unless they are late usage.
	Reason string
	// repriced says that the bills change because a price has.
	repriced bool
	// paidOnly says that the records were paid without a bill.
	paidOnly bool
	// timelines are read once.
	timelines map[schema.ProjectPlanKey]funds.Timeline
	counters  map[schema.BillKey]*item.Counter
	// cause is set for an administrator's correction. corrected lists the records of that correction, or the records
	// that change closed months.
	cause     *posting.Cause
	corrected map[schema.ProjectPlanKey][]bill.Record
	batchFormat4
	// indexed has the projects whose instances are known to be indexed.
	indexed map[uint64]bool
	// newestWindows caches, for some gauges, a window (the part of a month with one revision of the metric) after which
	// the gauge has no stored line. Undoing a record does not invalidate it.
	newestWindows map[bill.LineKey]priceplan.Window
	// anyVoided says which resources have voided records, and slurmResource is the last one that was
	// found in SlurmResources.
	anyVoided     map[uint64]bool
	slurmResource uint64
	// persons has the consumers of removed records, in case the command counts them again.
	persons map[bill.SeenKey]tree.Ref
	// attribution finds the persons for the daily sums.
	attribution attribution
	sums        daily.Writer
	buffer      buffer
	// The rest belongs to an import. kept is the last month whose records were found to be kept.
	kept       bill.ResourceMonth
	usedMonths map[uint64]map[int64]bool
	Stale      []StaleTotal
	rewritten  []rewrittenSeries
	// chargesImport says that the import is charged.
	chargesImport bool
	billedMonths  BilledMonths
}

// NewBatch returns an empty batch.
func NewBatch(tx *command.Tx) *Batch {
	return &Batch{
		tx:            tx,
		plans:         make(map[schema.ProjectPlanKey]priceplan.Versions),
		billed:        make(map[schema.BillKey]bool),
		failed:        make(map[uint64]bool),
		watched:       make(map[schema.BillKey]bool),
		indexed:       make(map[uint64]bool),
		usedMonths:    make(map[uint64]map[int64]bool),
		timelines:     make(map[schema.ProjectPlanKey]funds.Timeline),
		counters:      make(map[schema.BillKey]*item.Counter),
		corrected:     make(map[schema.ProjectPlanKey][]bill.Record),
		batchFormat4:  newBatchFormat4(tx),
		newestWindows: make(map[bill.LineKey]priceplan.Window),
		anyVoided:     make(map[uint64]bool),
		persons:       make(map[bill.SeenKey]tree.Ref),
		open:          schema.FirstOpenMonth(tx, tx.Time),
	}
}

// Versions returns the versions of a plan, which it reads only once.
func (batch *Batch) Versions(resource uint64, planName string) priceplan.Versions {
	key := schema.ProjectPlanKey{Resource: resource, Plan: planName}
	versions, ok := batch.plans[key]
	if !ok {
		versions = priceplan.VersionsOf(batch.tx, resource, planName)
		batch.plans[key] = versions
	}
	return versions
}

// scheduleBill schedules the bill of a series for settlement within an hour.
func (batch *Batch) scheduleBill(s *bill.Series, month int64) {
	if !priceplan.IsUncharged(s.Plan) {
		batch.scheduleBillAt(schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}, s.Paths)
	}
}

func (batch *Batch) scheduleBillAt(key schema.BillKey, paths schema.Paths) {
	if batch.billed[key] {
		return
	}
	batch.billed[key] = true
	batch.Bills = append(batch.Bills, key)
	b := bill.StoredOrEmpty(batch.tx, key, paths)
	if soon := batch.tx.Time + schema.Hour; b.Next == 0 || b.Next > soon {
		b.Schedule(batch.tx, soon)
	}
}

func (batch *Batch) timelineOf(s *bill.Series) funds.Timeline {
	timeline, ok := batch.timelines[s.PlanKey()]
	if !ok {
		timeline = funds.TimelineOf(batch.tx, s.ProjectPath, s.ResourcePath, batch.Versions(s.Resource, s.Plan))
		batch.timelines[s.PlanKey()] = timeline
	}
	return timeline
}

// monthsBetween returns the months that have begun and overlap a period. An until of 0 means no end.
func (batch *Batch) monthsBetween(from, until int64) (months []int64) {
	month, _ := calendar.Month(from)
	for month <= batch.tx.Time && (until == 0 || month < until) {
		months = append(months, month)
		_, month = calendar.Month(month)
	}
	return months
}
