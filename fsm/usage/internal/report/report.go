package report

import (
	"cmp"
	"encoding/base64"
	"math/big"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Report adds up what was used.
var Report = command.DefineQuery(&schema.Commands, "usage.report", maySeeReport, report)

// Limits of a report.
const (
	// maxSeries is how many series a report looks at.
	maxSeries = 1_000_000
)

// columns are what a report can have rows by, in the order of a row.
var columns = []string{"month", "day", "project", "resource", "plan", "space", "consumer", "instance", "metric", byPeriod}

// labels are the columns that lines do not have.
var labels = []string{"space", "consumer", "instance"}

// row says which row something belongs to. Columns that the report does not have are empty.
type row struct {
	of         [10]string
	asset      string
	correction bool
}

func (r row) compare(other row) int {
	return cmp.Or(slices.Compare(r.of[:], other.of[:]), cmp.Compare(r.asset, other.asset), schema.CompareBool(r.correction, other.correction))
}

// cursor names the row that was given last. No name has a control character.
func (r row) cursor() string {
	text := strings.Join(append(r.of[:], r.asset), "\n")
	if r.correction {
		text += "\n"
	}
	return base64.RawURLEncoding.EncodeToString([]byte(text))
}

func rowAfter(cursor string) (r row, err error) {
	text, err := base64.RawURLEncoding.DecodeString(cursor)
	parts := strings.Split(string(text), "\n")
	if err != nil || len(parts) < len(columns)+1 || len(parts) > len(columns)+2 {
		return r, command.BadCursor(cursor)
	}
	copy(r.of[:], parts)
	r.asset, r.correction = parts[len(columns)], len(parts) == len(columns)+2
	return r, nil
}

// sums are what a row adds up.
type sums struct {
	quantity, amount *big.Rat
	// metric and unit are those of all that was added; mixed says that they differ.
	metric, unit string
	mixed        bool
}

// maySeeReport: the body asks for the right to Read the project or the resource.
func maySeeReport(_ kv.Reader, req *pb.UsageReportRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, _, err := meter.MonthsOf(req, 0); err != nil {
		return nil, err
	}
	if err := checkPeriod(req); err != nil {
		return nil, err
	}
	if req.Cursor != "" {
		if _, err := rowAfter(req.Cursor); err != nil {
			return nil, err
		}
	}
	for _, name := range req.By {
		if !slices.Contains(columns, name) {
			return nil, fault.Invalid.New("by %s: rows are by %s", fault.Quote(name), strings.Join(columns, ", "))
		}
	}
	return mayReadSome(req.Project, req.Resource)
}

// mayReadSome is the rule of who asks about a project, a resource, both, or neither.
func mayReadSome(of, resource string) ([]command.Need, error) {
	s, err := meter.ParseScope(of, resource)
	if err != nil {
		return nil, err
	}
	if s == (meter.Scope{}) {
		return []command.Need{{Operation: command.Read, Path: tree.Projects}}, nil
	}
	return command.Public(nil, &pb.UsageReportRequest{})
}

func report(v *command.Reading, req *pb.UsageReportRequest) (*pb.UsageReportResponse, error) {
	most, _ := command.Lines(req.Limit)
	in, _ := meter.ParseScope(req.Project, req.Resource)
	if err := in.CheckExists(v); err != nil {
		return nil, err
	}
	from, until, err := meter.MonthsOf(req, v.Time)
	if err != nil {
		return nil, err
	}
	b := newBuilder(v, req.By)
	reads, looked := acl.HistoryFor(v), 0
	if slices.Contains(req.By, byPeriod) {
		if err := b.addPeriods(in, reads, cmp.Or(req.AtUnixNanos, v.Time)); err != nil {
			return nil, err
		}
	} else if slices.Contains(req.By, "day") {
		if err := b.addDays(in, reads, from, until); err != nil {
			return nil, err
		}
	} else if !slices.ContainsFunc(req.By, func(name string) bool { return slices.Contains(labels, name) }) {
		for l := range in.Lines(v) {
			if l.IsReadable(reads, l.Key.ProjectPlanKey) {
				b.addLine(&l, from, until)
			}
		}
	} else {
		for s := range in.Series(v) {
			looked++
			if looked > maxSeries {
				return nil, fault.Exhausted.New("a report by %s looks at %d series: ask about a project or a resource below", strings.Join(labels, ", "), maxSeries)
			}
			if s.IsReadable(reads, s.PlanKey()) {
				b.add(&s, from, until)
			}
		}
	}
	if len(b.rows) == 0 {
		if err := in.CheckReadable(v); err != nil {
			return nil, err
		}
	}
	return b.page(req.Cursor, most), nil
}

// builder adds up the rows of a report.
type builder struct {
	v      *command.Reading
	by     []string
	rows   map[row]*sums
	order  []row
	plans  map[schema.ProjectPlanKey]plan.Versions
	assets map[schema.BillKey]string
	months map[schema.BillKey]billedMonth
	// day and period are those of what is added, if the report has them.
	day, period string
	// last is the gauge of which all months were added.
	last bill.LineKey
	// A report by department puts department in the column of the project. Its shortcut may take a
	// quantity that corrects nothing, to price it later.
	department string
	shortcut   func(s *bill.Series, version *plan.Version, m *plan.Metric, month int64, n *big.Int) (taken bool)
}

func newBuilder(v *command.Reading, by []string) *builder {
	return &builder{
		v: v, by: by, rows: make(map[row]*sums), plans: make(map[schema.ProjectPlanKey]plan.Versions),
		assets: make(map[schema.BillKey]string), months: make(map[schema.BillKey]billedMonth),
	}
}

// addLine adds a line, or all those of a gauge, which need not have a row for each month.
func (b *builder) addLine(l *bill.Line, from, until int64) {
	s := &bill.Series{SeriesNames: bill.SeriesNames{Project: l.Key.Project, Resource: l.Key.Resource, Plan: l.Key.Plan}, Paths: l.Paths}
	versions := b.versions(s)
	if _, m := versions.Revision(l.Key.Metric, l.Key.Revision); m.Function != plan.Gauge {
		if from <= l.Key.Month && l.Key.Month < until {
			b.enter(s, versions, l.Key.Metric, l.Key.MonthWindow(), bill.AdjustedQuantity(b.v, &l.Key, m, l.At(b.v.Time, l.Key.MonthWindow())), l.Key.Late)
		}
		return
	}
	k := bill.LineKey{ProjectPlanKey: l.Key.ProjectPlanKey, Metric: l.Key.Metric}
	if k == b.last {
		return
	}
	b.last = k
	for month := from; month < until && month <= b.v.Time; _, month = calendar.Month(month) {
		for _, w := range versions.Windows(k.Metric, month) {
			of := bill.GaugeLine(b.v, k, w)
			if n := of.At(b.v.Time, w); n.Sign() != 0 {
				b.enter(s, versions, k.Metric, w, n, 0)
			}
		}
	}
}

func (b *builder) versions(s *bill.Series) plan.Versions {
	key := schema.ProjectPlanKey{Resource: s.Resource, Plan: s.Plan}
	versions, ok := b.plans[key]
	if !ok {
		versions = plan.VersionsOf(b.v, s.Resource, s.Plan)
		b.plans[key] = versions
	}
	return versions
}

// add adds what a series has in some months.
func (b *builder) add(s *bill.Series, from, until int64) {
	versions := b.versions(s)
	for t := range bill.Totals.From(b.v, bill.TotalKey{Series: s.ID, Month: from}) {
		if t.Key.Series != s.ID || t.Key.Month >= until {
			break
		}
		_, m := versions.Revision(t.Key.Metric, t.Key.Revision)
		b.enter(s, versions, t.Key.Metric, plan.Window{Month: t.Key.Month, Revision: t.Key.Revision}, meter.CountedQuantity(b.v, s, &t, m, b.v.Time), t.Key.Late)
	}
	for _, m := range versions[len(versions)-1].Metrics {
		if m.Function != plan.Gauge {
			continue
		}
		for month := from; month < until && month <= b.v.Time; _, month = calendar.Month(month) {
			for _, w := range versions.Windows(m.Name, month) {
				if n := bill.GaugeQuantity(b.v, bill.PointKey{Series: s.ID, Metric: m.Name, From: min(w.To, b.v.Time)}, w.From); n.Sign() != 0 {
					b.enter(s, versions, m.Name, w, n, 0)
				}
			}
		}
	}
}

// page returns the rows after the cursor.
func (b *builder) page(cursor string, most int) *pb.UsageReportResponse {
	slices.SortFunc(b.order, row.compare)
	if cursor != "" {
		after, _ := rowAfter(cursor)
		i, found := slices.BinarySearchFunc(b.order, after, row.compare)
		if found {
			i++
		}
		b.order = b.order[i:]
	}
	res, told := &pb.UsageReportResponse{}, acl.NamesFor(b.v, &b.v.Caller, b.v.Time)
	for i, r := range b.order {
		if i == most {
			res.Cursor = b.order[i-1].cursor()
			break
		}
		sum := b.rows[r]
		one := &pb.UsageRow{
			Month: r.of[0], Day: r.of[1], Project: r.of[2], Resource: told.Of(path.Path(r.of[3])), Plan: r.of[4], Space: r.of[5],
			Consumer: r.of[6], Instance: r.of[7], Metric: r.of[8], Period: r.of[9],
			Amount: schema.FormatDecimal(sum.amount), Asset: r.asset, Correction: r.correction,
		}
		if !sum.mixed {
			one.Quantity, one.Unit = schema.FormatDecimal(sum.quantity), sum.unit
		}
		res.Rows = append(res.Rows, one)
	}
	return res
}
