package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// counting is what a command that counts records has found, and the bills that it changed.
type counting struct {
	tx     *command.Tx
	plans  map[schema.ProjectPlanKey]plan.Versions
	billed map[schema.BillKey]bool
	// failed says of which resources records failed and are kept.
	failed map[uint64]bool
	bills  []schema.BillKey
	// open is when the first month began that is not closed.
	open int64
	// warning is about the record that was counted last.
	warning string

	// snapshots are of the bills whose changes bookCorrections handles: those of closed months and,
	// with listChanges, of open ones. With rewriteBills there are none, and closed bills change.
	snapshots                 []snapshot
	watched                   map[schema.BillKey]bool
	listChanges, rewriteBills bool
	// repriced says that the bills change because a price has.
	repriced bool
	// paidOnly says that the records were paid without a bill.
	paidOnly bool
	// timelines are read once. sealed has the bills whose segments are up to date, and joined the parts
	// that records were added to.
	timelines map[schema.ProjectPlanKey]funds.Timeline
	sealed    map[schema.BillKey]bool
	joined    map[partKey]bool
	// segmented has the sealed bills of which a segment has ended.
	segmented map[schema.BillKey]bool
	// staleMaxima are the bills with several parts from which records were voided.
	staleMaxima []schema.BillKey
	// indexed has the projects whose instances are known to be indexed.
	indexed map[uint64]bool
	// newestWindows has, for some gauges, a window after which they have no line. That stays true when
	// a record is undone.
	newestWindows map[bill.LineKey]plan.Window
	// anyVoided says which resources have voided records, and slurmResource is the last one that was
	// found in slurmResources.
	anyVoided     map[uint64]bool
	slurmResource uint64
	// persons has the consumers of removed records, in case the command counts them again.
	persons map[bill.SeenKey]tree.Ref
	// The rest belongs to an import. kept is the last month whose records were found to be kept.
	kept       bill.ResourceMonth
	usedMonths map[uint64]map[int64]bool
	stale      []staleTotal
}

func newCounting(tx *command.Tx) *counting {
	return &counting{
		tx: tx, plans: make(map[schema.ProjectPlanKey]plan.Versions), billed: make(map[schema.BillKey]bool), failed: make(map[uint64]bool),
		watched: make(map[schema.BillKey]bool), indexed: make(map[uint64]bool), usedMonths: make(map[uint64]map[int64]bool),
		timelines: make(map[schema.ProjectPlanKey]funds.Timeline), sealed: make(map[schema.BillKey]bool), joined: make(map[partKey]bool), segmented: make(map[schema.BillKey]bool),
		newestWindows: make(map[bill.LineKey]plan.Window), anyVoided: make(map[uint64]bool), persons: make(map[bill.SeenKey]tree.Ref),
		open: schema.FirstOpenMonth(tx, tx.Time),
	}
}

// Why a record is not counted.
const (
	noProject     = "no-project"
	oldProject    = "old-project"
	noPlan        = "no-plan"
	noPrice       = "no-price"
	late          = "late"
	future        = "future"
	digits        = "digits"
	tooLarge      = "too-large"
	noMetric      = "no-metric"
	negative      = "negative"
	tooManyLabels = "labels"
)

// maxBits is how large a quantity of a record can be: less than 2^96.
const maxBits = 96

// how says how a record is counted.
type how struct {
	// intoOpen: what is of a closed month counts in the first open one.
	intoOpen bool
	// paid: another domain charges for it, at the price of this version of the plan.
	paid    bool
	version uint32
	// imported records count in their own month even if it is closed; uncharged ones on no bill.
	imported, uncharged bool
	// derived records come from a connector or a file, and never correct a voided one.
	derived bool
	origin  bill.ImportOrigin
}

// count counts a record that is new, or says why it cannot.
func (c *counting) count(s *sent, key bill.SeenKey, how how) (reason string) {
	n := tree.Find(c.tx, s.project)
	if n == nil {
		return noProject
	}
	if !how.paid && !how.imported && s.predatesRemoval(c.tx) {
		return oldProject
	}
	versions := c.versions(key.Resource, s.plan)
	version := versions.At(s.end)
	if how.version != 0 {
		version = &versions[how.version-1]
	}
	if version == nil {
		return noPlan
	}
	if version.FailWithoutPrice && !how.paid && c.lacksPrice(n.Born, s, versions, version) {
		return noPrice
	}
	measures, ok := s.scaled(version.Digits)
	if !ok {
		return digits
	}
	kv.MeterOf(c.tx).Charge(version.WorkOfQuantities())
	quantities := version.Quantities(measures)
	if slices.ContainsFunc(quantities, func(q *big.Int) bool { return q.BitLen() > maxBits }) {
		return tooLarge
	}
	if s.end >= calendar.NextDay(c.tx.Time) {
		return future
	}
	strict := c.tx.Format >= 3 && !how.paid
	if strict {
		if reason := checkMeasures(version, measures); reason != "" {
			return reason
		}
	}
	month, _ := calendar.Month(s.end)
	of := &bill.Series{SeriesNames: bill.SeriesNames{Project: n.Born, Resource: key.Resource, Plan: s.plan, Instance: s.instance, Space: s.space, Consumer: s.consumer}, Paths: schema.Paths{ProjectPath: s.project, ResourcePath: s.resource}}
	if how.uncharged {
		of.Plan += plan.UnchargedSuffix
	}
	of.ID = of.SeriesNames.Hash()
	hasGauges := strict && len(version.Gauges()) > 0
	if hasGauges {
		if others, known := c.siblings(of); !known && len(others) >= maxSiblings {
			return tooManyLabels
		}
	}
	r := bill.Record{
		Key: bill.RecordKey{End: s.end, ID: c.tx.NewID()}, Seen: key, ContentHash: s.said(), Source: s.source, ID: s.id, Project: n.Born, Series: of.ID,
		Start: s.start, Counted: c.tx.Time, Version: version.ID.Version, Quantities: quantities, Region: s.region, Paid: how.paid,
		Origin: how.origin,
	}
	switch {
	case how.imported:
		if reason := c.keepImported(key.Resource, month); reason != "" {
			return reason
		}
	case month < c.open:
		// A gauge cannot wait for a retry: the open months depend on its record.
		r.Month, r.Backdated = c.open, hasGauges
		hasIntervals := len(quantities) > len(version.Metrics)
		if !how.intoOpen && !hasGauges || c.tx.Time >= bill.RecordKeptUntil(c.tx, key.Resource, s.end) || hasIntervals {
			switch {
			case hasGauges && !version.IsRunning(quantities): // stopping twice does no harm
				c.setGauges(of, version, quantities, s.end)
			case c.tx.Format < 3 && !how.paid:
				c.runOn(of, versions, version, quantities, s.end)
			}
			return late
		}
	}
	if strict {
		c.warning = cmp.Or(c.warningFor(of, version, quantities, s.end), c.intervalWarning(of, version, &r), version.MisspellingWarning(measures))
		r.Fingerprint = s.fingerprint()
		if r.Fingerprint != [16]byte{} {
			fingerprints.Insert(c.tx.Tx, fingerprint{bill.SeenKey{Resource: key.Resource, Hash: r.Fingerprint}, r.Key})
		}
	}
	c.apply(of, version, &r)
	return ""
}

// apply stores a record and adds it to the totals, gauges and lines.
func (c *counting) apply(s *bill.Series, version *plan.Version, r *bill.Record) {
	if c.tx.Format < 4 {
		c.applyFormat3(s, version, r)
		return
	}
	hasIntervals := len(r.Quantities) > len(version.Metrics)
	if hasIntervals && !r.Paid {
		// Sealing reads the records of intervals, and must not see this one.
		c.sealBefore(s, r.BillMonth())
	}
	var parts *bill.Breakdown
	if c.hasSheet(s) && !r.Paid && r.JoinsPart(version) {
		parts = c.joinPart(s, version, r)
	}
	c.markSlurmRun(s, r)
	bill.Records.Insert(c.tx.Tx, *r)
	c.countForCap(s, version, r)

	month, _ := calendar.Month(r.Key.End)
	for i := range version.Metrics {
		m, quantity := &version.Metrics[i], r.Quantities[i]
		if m.IsContinuous() || r.Backdated && quantity.Sign() == 0 {
			continue
		}
		increase := c.add(s, m, quantity, month, r.Month, r.Paid)
		merged := m.Function == plan.Maximum && increase.Sign() > 0 && !r.Paid && c.mergeMax(s, m, month)
		if parts != nil {
			parts.AddRecord(r, m, increase, merged)
		}
		if m.Function == plan.Maximum && month < c.open && r.Month == 0 && c.hasLateTotals(s, m, month) {
			c.stale = append(c.stale, staleTotal{s, m, month})
		}
	}
	if parts != nil {
		bill.Breakdowns.Put(c.tx.Tx, *parts)
	}

	if r.Month == 0 && !r.Paid {
		c.followIntervals(s, version, r)
	}
	if r.SetsGauges() && len(version.Gauges()) > 0 {
		c.setGauges(s, version, r.Quantities, r.Key.End)
	}
}

func (c *counting) versions(resource uint64, planName string) plan.Versions {
	key := schema.ProjectPlanKey{Resource: resource, Plan: planName}
	versions, ok := c.plans[key]
	if !ok {
		versions = plan.VersionsOf(c.tx, resource, planName)
		c.plans[key] = versions
	}
	return versions
}

// begin writes the series down if it is new. It is called when something of it is.
func (c *counting) begin(s *bill.Series) {
	if bill.AllSeries.Ref(c.tx, s.ID) == nil {
		bill.AllSeries.Insert(c.tx.Tx, *s)
	}
}

// add counts a quantity of a sum or a max in its month; or in another, when that was closed.
// It returns by how much the total grew.
func (c *counting) add(s *bill.Series, m *plan.Metric, q *big.Int, month, booked int64, paid bool) *big.Int {
	key := totalIn(s, m, month, booked)
	was, ok := bill.Totals.Get(c.tx, key)
	if !ok {
		c.begin(s)
		was = bill.Total{Key: key, Quantity: new(big.Int)}
	}
	more := q
	if m.Function == plan.Maximum {
		greatest := was.Quantity
		if booked != 0 {
			greatest = greatestOf(c.tx, key)
		}
		more = new(big.Int).Sub(q, greatest)
		if more.Sign() < 0 {
			more = new(big.Int)
		}
	}
	if ok && more.Sign() == 0 {
		return more
	}
	bill.Totals.Put(c.tx.Tx, bill.Total{Key: key, Quantity: new(big.Int).Add(was.Quantity, more)})
	l := c.line(s, bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: m.Name, Month: key.Month, Revision: m.Revision, Late: key.Late, Paid: paid})
	l.Quantity = new(big.Int).Add(l.Quantity, more)
	bill.Lines.Put(c.tx.Tx, l)
	if !paid {
		c.touch(s, key.Month)
	}
	return more
}

// line gives that of a metric which is no gauge.
func (c *counting) line(s *bill.Series, key bill.LineKey) bill.Line {
	l, ok := bill.Lines.Get(c.tx, key)
	if !ok {
		l = bill.Line{Key: key, Paths: s.Paths, Quantity: new(big.Int), Rate: new(big.Int)}
	}
	return l
}

// greatestOf returns a series' max of the month key.late, with what was booked of it until key.month.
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

// set has a gauge count a level from a time until that of the next point.
func (c *counting) set(s *bill.Series, versions plan.Versions, metric string, level *big.Int, from int64) {
	by, until, known, replaces := level, int64(0), false, false
	for p := range bill.PointsUntil(c.tx, bill.PointKey{Series: s.ID, Metric: metric, From: schema.MaxTime}) {
		known = true
		if p.Key.From <= from {
			by, replaces = new(big.Int).Sub(level, p.Level), p.Key.From == from
			break
		}
		until = p.Key.From
	}
	if !known {
		c.begin(s)
	}
	for month, _ := calendar.Month(from); by.Sign() != 0 && month < c.open && (until == 0 || month < until); _, month = calendar.Month(month) {
		c.saveClosed(s, month)
	}
	var months []int64
	if by.Sign() != 0 {
		months = c.monthsBetween(from, until)
	}
	for _, month := range months {
		c.sealBefore(s, month)
	}
	// The scan does not reach a point at time 0.
	if p := (bill.Point{Key: bill.PointKey{Series: s.ID, Metric: metric, From: from}, Level: level}); replaces || from <= 0 {
		bill.Points.Put(c.tx.Tx, p)
	} else {
		bill.Points.Insert(c.tx.Tx, p)
	}
	if by.Sign() == 0 {
		return
	}
	for _, month := range months {
		c.watch(s, month)
		c.touch(s, month)
		c.spreadGauge(s, metric, month, by, from, until)
	}
	c.change(s, metric, versions, by, from, until)
}

// touch has the bill settled within an hour.
func (c *counting) touch(s *bill.Series, month int64) {
	if !plan.IsUncharged(s.Plan) {
		c.touchBill(schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}, s.Paths)
	}
}

func (c *counting) touchBill(key schema.BillKey, paths schema.Paths) {
	if c.billed[key] {
		return
	}
	c.billed[key] = true
	c.bills = append(c.bills, key)
	b := bill.StoredOrEmpty(c.tx, key, paths)
	if soon := c.tx.Time + schema.Hour; b.Next == 0 || b.Next > soon {
		b.Schedule(c.tx, soon)
	}
}
