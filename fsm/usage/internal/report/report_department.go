package report

import (
	"math"
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// ByDepartment is the report by month, department and resource.
var ByDepartment = command.DefineQuery(&schema.Commands, "usage.by_department", maySeeDepartments, reportDepartments)

// maxDepartmentRows keeps the one page of the report within the size of a response.
const maxDepartmentRows = 20_000

func departmentMonths(req *pb.UsageByDepartmentRequest, now int64) (from, until int64, err error) {
	return meter.MonthsOf(&pb.UsageReportRequest{FromUnixNanos: req.FromUnixNanos, UntilUnixNanos: req.UntilUnixNanos}, now)
}

// maySeeDepartments leaves the permissions to the body, which checks each project.
func maySeeDepartments(_ kv.Reader, req *pb.UsageByDepartmentRequest) ([]command.Need, error) {
	if _, _, err := departmentMonths(req, 0); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// departmentReport has the same figures as a report, with the department in place of the project, and
// adds what was paid without metering.
// It has all projects of a centre, so it adds up the quantities that have the same price before it
// prices them, and reads of most bills only the breakdown.
type departmentReport struct {
	*builder
	from, until int64
	pooled      schema.Tally[pricePool]

	// of is the project whose lines are being added, and tariffs has those of its bills that have only one.
	// It is nil until it is needed.
	of      uint64
	tariffs map[schema.BillKey]plan.Tariff
}

// pricePool identifies the quantities of one row that have the same price.
type pricePool struct {
	department string
	month      int64
	schema.Paths
	plan   *plan.Version
	metric *plan.Metric
	plan.Tariff
}

func reportDepartments(v *command.Reading, req *pb.UsageByDepartmentRequest) (*pb.UsageReportResponse, error) {
	from, until, err := departmentMonths(req, v.Time)
	if err != nil {
		return nil, err
	}
	d := &departmentReport{builder: newBuilder(v, []string{"month", "resource"}), from: from, until: until}
	reads := acl.HistoryFor(v)
	for next, more := (bill.LineKey{Month: schema.MaxTime}), true; more; {
		next, more = d.addFrom(next, reads)
	}
	d.pricePools()
	d.addPaidClaims(reads)
	if len(d.order) > maxDepartmentRows {
		return nil, fault.Exhausted.New("the report has %d rows, and the limit is %d: ask for fewer months", len(d.order), maxDepartmentRows)
	}
	res := describeRows(v, d.sorted().rows)
	for _, row := range res.Rows {
		row.Department, row.Project = row.Project, ""
	}
	return res, nil
}

// addFrom adds lines from a key on, until it meets some that are not wanted. It returns the key after those.
func (d *departmentReport) addFrom(first bill.LineKey, reads *acl.History) (next bill.LineKey, more bool) {
	var readable schema.ProjectPlanKey
	for l := range bill.Lines.From(d.v, first) {
		next = bill.LineKey{ProjectPlanKey: l.Key.ProjectPlanKey, Metric: l.Key.Metric + "\x01", Month: math.MaxInt64, Revision: math.MaxUint32}
		if l.Key.ProjectPlanKey != readable && !l.IsReadable(reads, l.Key.ProjectPlanKey) {
			return next, true
		}
		readable = l.Key.ProjectPlanKey
		d.turnTo(tree.Ref{Path: l.ProjectPath, Born: l.Key.Project})
		versions := d.versions(&bill.Series{SeriesNames: bill.SeriesNames{Resource: l.Key.Resource, Plan: l.Key.Plan}})
		switch _, m := versions.Revision(l.Key.Metric, l.Key.Revision); {
		case m.Function == plan.Gauge:
			d.addLine(&l, d.from, d.until)
		case l.Key.Month >= d.until: // the newest line is first
			next.Metric, next.Month = l.Key.Metric, d.until-1
			return next, true
		case l.Key.Month < d.from:
			return next, true
		default:
			d.addLine(&l, d.from, d.until)
		}
	}
	return next, false
}

// turnTo prepares for the lines of a project.
func (d *departmentReport) turnTo(of tree.Ref) {
	if of.Born == d.of {
		return
	}
	d.of, d.department, d.shortcut = of.Born, project.DepartmentOf(d.v, of), d.pool
	d.tariffs = nil
	clear(d.months)
	clear(d.timelines)
	clear(d.lineRates)
}

// pool takes a quantity of a bill with one tariff, to be priced later.
func (d *departmentReport) pool(s *bill.Series, version *plan.Version, m *plan.Metric, month int64, n *big.Int) bool {
	only, ok := d.versions(s).OnlyTariff(m)
	if !ok {
		if d.tariffs == nil {
			d.tariffs = settle.OnlyTariffs(d.v, schema.FirstBillKey(d.of, d.from), schema.FirstBillKey(d.of, d.until))
		}
		only, ok = d.tariffs[schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}]
	}
	if ok {
		d.pooled.Add(pricePool{d.department, month, schema.Paths{ResourcePath: s.ResourcePath}, version, m, only}, n)
	}
	return ok
}

func (d *departmentReport) pricePools() {
	for _, p := range d.pooled.Keys {
		r := row{asset: p.Asset}
		r.of[0], r.of[2], r.of[3] = schema.MonthName(p.month), p.department, string(p.ResourcePath)
		d.sumsOf(&r).add(d.rateOf(p.plan, p.metric, p.Tariff), d.pooled.Sums[p])
	}
}

// addPaidClaims adds the claims that a named account paid, in the month of the payment as statements do.
func (d *departmentReport) addPaidClaims(reads *acl.History) {
	if !ledger.HasStepsForPurposes(d.v) { // most sites have no such claim, and many expenses for jobs
		return
	}
	for month := d.from; month < d.until; _, month = calendar.Month(month) {
		for e := range ledger.Expenses(d.v, tree.Projects, month) {
			if e.Kind != "claims" || !reads.Reads(e.Project) { // jobs and prepaid storage are metered
				continue
			}
			r := row{asset: e.Asset}
			r.of[0], r.of[2], r.of[3] = schema.MonthName(month), project.DepartmentOf(d.v, e.Project), string(e.Resource)
			sum := d.sumsOf(&r)
			amount, _ := new(big.Rat).SetString(e.Amount.Format(ledger.ScaleOf(d.v, e.Asset)))
			if e.Refund {
				amount.Neg(amount)
			}
			sum.amount.addProduct(bigOne, amount)
			sum.mixed = true // an expense has no quantity
		}
	}
}
