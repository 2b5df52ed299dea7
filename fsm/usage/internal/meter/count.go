package meter

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Why a record is not counted.
const (
	reasonNoProject     = "no-project"
	reasonOldProject    = "old-project"
	reasonNoPlan        = "no-plan"
	reasonNoPrice       = "no-price"
	ReasonLate          = "late"
	reasonFuture        = "future"
	reasonDigits        = "digits"
	reasonTooLarge      = "too-large"
	reasonNoMetric      = "no-metric"
	reasonNegative      = "negative"
	reasonTooManyLabels = "labels"
)

// maxBits is how large a quantity of a record can be: less than 2^96.
const maxBits = 96

// CountOptions says how a record is counted.
type CountOptions struct {
	// IntoOpen counts a record of a closed month as a correction.
	IntoOpen bool
	// paid: another domain charges for it, at the price of this version of the plan.
	paid    bool
	version uint32
	// imported records count in their own month even if it is closed; uncharged ones on no bill.
	imported, uncharged bool
	// Derived records come from a connector or a file, and never correct a voided one.
	Derived bool
	origin  bill.ImportOrigin
	// prepaid records are left for mustBePaid.
	prepaid bool
}

// count counts a record that is new, or says why it cannot.
func (batch *Batch) count(s *SubmittedRecord, key bill.SeenKey, options CountOptions) (reason string) {
	n := tree.Find(batch.tx, s.Project)
	if n == nil {
		return reasonNoProject
	}
	if !options.paid && !options.imported && s.predatesRemoval(batch.tx) {
		return reasonOldProject
	}
	versions := batch.Versions(key.Resource, s.Plan)
	version := versions.At(s.End)
	if options.version != 0 {
		version = &versions[options.version-1]
	}
	if version == nil {
		return reasonNoPlan
	}
	if version.FailWithoutPrice && !options.paid && batch.lacksPrice(n.Born, s, versions, version) {
		return reasonNoPrice
	}
	measures, ok := s.ScaledMeasures(version.Digits)
	if !ok {
		return reasonDigits
	}
	kv.MeterOf(batch.tx).Charge(version.WorkOfQuantities())
	quantities := version.Quantities(measures)
	if slices.ContainsFunc(quantities, func(q *big.Int) bool { return q.BitLen() > maxBits }) {
		return reasonTooLarge
	}
	if s.End >= calendar.NextDay(batch.tx.Time) {
		return reasonFuture
	}
	strict := batch.tx.Format >= 3 && !options.paid
	if strict {
		if reason := checkMeasures(version, measures); reason != "" {
			return reason
		}
	}
	month, _ := calendar.Month(s.End)
	of := &bill.Series{
		SeriesNames: bill.SeriesNames{Project: n.Born, Resource: key.Resource, Plan: s.Plan, Instance: s.Instance, Space: s.Space, Consumer: s.Consumer},
		Paths:       schema.Paths{ProjectPath: s.Project, ResourcePath: s.Resource},
	}
	if options.uncharged {
		of.Plan += plan.UnchargedSuffix
	}
	batch.identifySeries(of, s, key, version, quantities)
	hasGauges := strict && len(version.Gauges()) > 0
	if hasGauges {
		if others, known := batch.siblings(of); !known && len(others) >= maxSiblings {
			return reasonTooManyLabels
		}
	}
	r := bill.Record{
		Key: bill.RecordKey{End: s.End, ID: batch.tx.NewID()}, Seen: key,
		ContentHash: s.contentHash(), Source: s.Source, ID: s.ID, Project: n.Born, Series: of.ID,
		Start: s.Start, Counted: batch.tx.Time, Version: version.ID.Version, Quantities: quantities, Region: s.Region, Paid: options.paid,
		Origin: options.origin, Prepaid: options.prepaid, Slurm: bill.SlurmMark{Task: s.SlurmTask},
	}
	switch {
	case options.imported:
		if reason := batch.keepImported(key.Resource, month); reason != "" {
			return reason
		}
	case month < batch.open && !batch.admitLate(of, version, &r, options):
		return ReasonLate
	}
	if strict {
		batch.warning = cmp.Or(batch.warningFor(of, version, quantities, s.End), batch.intervalWarning(of, version, &r), version.MisspellingWarning(measures))
		r.Fingerprint = s.fingerprint()
		if r.Fingerprint != [16]byte{} {
			fingerprints.Insert(batch.tx.Tx, fingerprint{bill.SeenKey{Resource: key.Resource, Hash: r.Fingerprint}, r.Key})
		}
	}
	batch.apply(of, version, &r)
	batch.warning = cmp.Or(batch.warning, batch.freeWarning(of, &r, options))
	if options.prepaid {
		batch.toPay = append(batch.toPay, recordToPay{of, r})
	}
	return ""
}

// apply stores a record and adds it to the totals, gauges, lines and items.
func (batch *Batch) apply(s *bill.Series, version *plan.Version, r *bill.Record) {
	if batch.tx.Format < item.Format {
		batch.applyFormat4(s, version, r)
		return
	}
	if batch.isLate(s, r) {
		batch.keepAsSent(s, version, r)
	} else if batch.chargesImport {
		batch.saveClosed(s, r.BillMonth())
	}
	r.Item = 1 // which also tells a record without an item from those of earlier formats
	if batch.hasItems(s) && !r.Paid {
		batch.joinItems(s, version, r)
	}
	noteSource(batch.tx, r)
	batch.markSlurmRun(s, r)
	batch.addToDailySums(s, version, r)
	bill.Records.Insert(batch.tx.Tx, *r)
	noteIfOldest(batch.tx, r)
	batch.countForCap(s, version, r)

	month, _ := calendar.Month(r.Key.End)
	for i := range version.Metrics {
		switch m := &version.Metrics[i]; {
		case !r.Counts(m, i):
		case m.Function == plan.Maximum:
			batch.countMaximum(s, m, r, r.Quantities[i])
		default:
			batch.addToTotal(s, m, r.Quantities[i], month, r.Month, r.Paid)
		}
	}
	if r.Month == 0 && !r.Paid {
		batch.followIntervals(s, version, r)
	}
	if r.SetsGauges() && len(version.Gauges()) > 0 {
		batch.setGauges(s, version, r.Quantities, r.Key.End)
	}
}

// storeSeries stores the series if it is new.
func (batch *Batch) storeSeries(s *bill.Series) {
	if bill.AllSeries.Ref(batch.tx, s.ID) == nil {
		bill.AllSeries.Insert(batch.tx.Tx, *s)
	}
}

// addToTotal counts a quantity of a sum or a max in its month; or in another, when that was closed.
// It returns by how much the total grew.
func (batch *Batch) addToTotal(s *bill.Series, m *plan.Metric, q *big.Int, month, booked int64, paid bool) *big.Int {
	key := TotalIn(s, m, month, booked)
	was, ok := bill.Totals.Get(batch.tx, key)
	if !ok {
		batch.storeSeries(s)
		was = bill.Total{Key: key, Quantity: new(big.Int)}
	}
	more := q
	if m.Function == plan.Maximum {
		greatest := was.Quantity
		if booked != 0 {
			greatest = greatestOf(batch.tx, key)
		}
		more = new(big.Int).Sub(q, greatest)
		if more.Sign() < 0 {
			more = new(big.Int)
		}
	}
	if ok && more.Sign() == 0 {
		return more
	}
	bill.Totals.Put(batch.tx.Tx, bill.Total{Key: key, Quantity: new(big.Int).Add(was.Quantity, more)})
	batch.addToLine(s, bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: m.Name, Month: key.Month, Revision: m.Revision, Late: key.Late, Paid: paid}, more)
	if !paid {
		batch.scheduleBill(s, key.Month)
	}
	return more
}

// lineAt returns the line of a metric that is not a gauge.
func (batch *Batch) lineAt(s *bill.Series, key bill.LineKey) bill.Line {
	l, ok := bill.Lines.Get(batch.tx, key)
	if !ok {
		l = bill.Line{Key: key, Paths: s.Paths, Quantity: new(big.Int), Rate: new(big.Int)}
	}
	return l
}

// greatestOf returns a series' max of the month key.Late, with what was booked of it until key.Month.
func greatestOf(r kv.Reader, key bill.TotalKey) *big.Int {
	sum, until := new(big.Int), key.Month
	key.Month, key.Late = key.Late, 0
	for origin := key.Month; key.Month <= until; _, key.Month = calendar.Month(key.Month) {
		if t, ok := bill.Totals.Get(r, key); ok {
			sum.Add(sum, t.Quantity)
		}
		key.Late = origin
	}
	return sum
}

// lacksPrice reports whether a record of a project would be charged in an asset in which the plan has no price.
func (batch *Batch) lacksPrice(project uint64, s *SubmittedRecord, versions plan.Versions, version *plan.Version) bool {
	if batch.tx.Format < 4 {
		return batch.lacksPriceFormat3(s, versions, version)
	}
	of := &bill.Series{
		SeriesNames: bill.SeriesNames{Project: project, Resource: version.ID.Resource, Plan: s.Plan},
		Paths:       schema.Paths{ProjectPath: s.Project, ResourcePath: s.Resource},
	}
	funds := batch.timelineOf(of).During(schema.TimeRange{First: s.Start, Last: s.End})
	return funds.Asset != "" && !version.HasPrice(funds.Asset)
}
