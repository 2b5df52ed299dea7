package report

import (
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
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

// maySeeDepartments only validates the request. reportDepartments checks the permissions for each project.
func maySeeDepartments(_ kv.Reader, req *pb.UsageByDepartmentRequest) ([]command.Need, error) {
	if _, _, err := departmentMonths(req, 0); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// departmentReport has the same figures as a report, with the department in place of the project, and
// adds what was paid without metering.
type departmentReport struct {
	*builder
	from, until int64
}

func reportDepartments(v *command.ReadView, req *pb.UsageByDepartmentRequest) (*pb.UsageReportResponse, error) {
	from, until, err := departmentMonths(req, v.Time)
	if err != nil {
		return nil, err
	}
	d := &departmentReport{builder: newBuilder(v, []string{"month", "resource"}), from: from, until: until}
	d.departments = make(map[projectInstant]string)
	if err := d.addMonths(meter.Scope{}, from, until, false); err != nil {
		return nil, err
	}
	d.addPaidClaims(acl.HistoryFor(v))
	if len(d.order) > maxDepartmentRows {
		return nil, fault.Exhausted.New("the report is too large: it has %d rows, and the limit is %d; ask for fewer months", len(d.order), maxDepartmentRows)
	}
	res := describeRows(v, d.sorted().rows)
	for _, row := range res.Rows {
		row.Department, row.Project = row.Project, ""
	}
	return res, nil
}

// departmentOf returns the department that the project of a series had at the end of a month.
func (b *builder) departmentOf(s *bill.Series, month int64) string {
	key := projectInstant{s.Project, month}
	name, ok := b.departments[key]
	if !ok {
		name = project.DepartmentIn(b.v, tree.Ref{Path: s.ProjectPath, NodeID: s.Project}, month)
		b.departments[key] = name
	}
	return name
}

// addPaidClaims adds the claims that a named account paid, in the month of the payment as statements do.
func (d *departmentReport) addPaidClaims(history *acl.History) {
	if !ledger.HasStepsForPurposes(d.v) { // most sites have no such claim, and many expenses for jobs
		return
	}
	for month := d.from; month < d.until; _, month = calendar.Month(month) {
		for e := range ledger.Expenses(d.v, tree.Projects, month) {
			if e.Kind != "claims" || !history.Reads(e.Project) { // jobs and prepaid storage are metered
				continue
			}
			r := row{asset: e.Asset}
			// The columns are the month, the project (here its department) and the resource.
			r.values[0] = schema.MonthName(month)
			r.values[2] = project.DepartmentIn(d.v, e.Project, month)
			r.values[3] = string(e.Resource)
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
