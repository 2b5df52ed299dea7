package billing_test

import (
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// reportModel adds up and prices the records of a dailyModel one by one.
type reportModel struct {
	*dailyModel
	// cents is the price of a unit in each month whose price was corrected. In the others it is 100.
	cents map[string]int
	// ever has the runs in each state that they have had, because a report keeps the rows of voided usage.
	ever       []modelRun
	hasExpired bool
}

var modelColumns = []string{"month", "day", "project", "plan", "space", "consumer", "instance"}

func (m *reportModel) correctPrice() {
	month := schema.MonthName(m.runs[m.draw.IntN(len(m.runs))].sent.EndUnixNanos)
	m.cents[month] = 1 + m.draw.IntN(99)
	fsmtest.Must(m.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
		Resource: hpc, Name: "basic", Metric: "billing", Price: fmt.Sprintf("0.%02d", m.cents[month]), Reason: "a typo",
		FromUnixNanos: monthStart(month), UntilUnixNanos: monthStart(schema.MonthName(monthStart(month) + 32*24*hour)),
	})
	m.wait(1)
}

// rowOf returns the name of the row that has a run, or "" if the report leaves it out.
func (run *modelRun) rowOf(req *pb.UsageReportRequest) string {
	billed, day := run.sent.EndUnixNanos, run.sent.EndUnixNanos
	if run.isLate {
		billed, day = run.booked-48*hour, run.arrived
	}
	if billed < req.FromUnixNanos || billed >= req.UntilUnixNanos || req.Project != "" && req.Project != run.project {
		return ""
	}
	name := "basic"
	if run.isHistory {
		name += priceplan.UnchargedSuffix
	}
	values := []string{schema.MonthName(billed), time.Unix(0, day).UTC().Format(time.DateOnly), run.project, name, run.sent.Space, run.sent.Consumer, run.sent.Instance}
	for i, column := range modelColumns {
		if !slices.Contains(req.By, column) {
			values[i] = ""
		}
	}
	return fmt.Sprint(strings.Join(values, " "), " ", run.isLate)
}

func (m *reportModel) expected(req *pb.UsageReportRequest) (rows []string) {
	type figures struct{ quantity, cents, records int }
	sums := make(map[string]figures)
	if !slices.Contains(req.By, "day") {
		for _, run := range m.ever {
			sums[run.rowOf(req)] = figures{}
		}
	}
	for _, run := range m.runs {
		price, isCorrected := m.cents[schema.MonthName(run.sent.EndUnixNanos)]
		if !isCorrected || run.isPaid { // these jobs were submitted at the price of the plan
			price = 100
		}
		sum := sums[run.rowOf(req)]
		sum.quantity += run.quantity
		sum.cents += run.quantity * price
		if req.Count {
			sum.records++
		}
		sums[run.rowOf(req)] = sum
	}
	delete(sums, "")
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		sum := sums[name]
		rows = append(rows, fmt.Sprintln(name, sum.quantity, schema.FormatDecimal(big.NewRat(int64(sum.cents), 100)), sum.records))
	}
	return rows
}

func (m *reportModel) checkRandomReport() {
	from := instant("2026-03-01T00:00:00Z").AddDate(0, m.draw.IntN(2), 0)
	req := &pb.UsageReportRequest{
		Project: []string{"", "", physics, chemistry}[m.draw.IntN(4)], Resource: []string{"", hpc}[m.draw.IntN(2)],
		FromUnixNanos: from.UnixNano(), UntilUnixNanos: from.AddDate(0, 1+m.draw.IntN(3), 0).UnixNano(),
		Limit: 1 + m.draw.Uint32N(12), Count: m.Position().Format >= 5 && m.draw.IntN(3) > 0,
		By: slices.DeleteFunc(slices.Clone(modelColumns), func(string) bool { return m.draw.IntN(2) == 0 }),
	}
	if slices.Contains(req.By, "consumer") && (req.Count || m.hasExpired) { // no sum has both a consumer and a place
		req.By = slices.DeleteFunc(req.By, func(column string) bool { return column == "space" || column == "instance" })
	}
	rows, err := m.fetchPages(req)
	var got []string
	for _, r := range rows {
		got = append(got, fmt.Sprintln(r.Month, r.Day, r.Project, r.Plan, r.Space, r.Consumer, r.Instance, r.Correction, r.Quantity, r.Amount, r.Records))
	}
	if diff := cmp.Diff(m.expected(req), got); diff != "" || err != nil {
		m.t.Fatalf("%v: %v (-want +got):\n%s", req, err, diff)
	}
}

// fetchPages changes its session at random, so that only some pages find the rows that the last one left.
func (m *reportModel) fetchPages(req *pb.UsageReportRequest) (rows []*pb.UsageRow, err error) {
	for {
		var res *pb.UsageReportResponse
		m.View(func(v *command.ReadView) {
			v.Caller = command.Caller{Principal: command.System, Session: fmt.Sprint(m.draw.IntN(2))}
			res, err = fsm.Ask(v, billing.Report, req)
		})
		rows = append(rows, res.GetRows()...)
		if res.GetCursor() == "" {
			return rows, err
		}
		req.Cursor = res.Cursor
	}
}

// TestReportsAgainstModel upgrades each history from format 4 at another step.
func TestReportsAgainstModel(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			history := &dailyModel{estate: withSlurm(estateAt(t, 4)), draw: rand.New(rand.NewPCG(seed, 2)), holders: make(map[string]uint64)}
			m := &reportModel{dailyModel: history, cents: make(map[string]int)}
			m.at("2026-03-20T00:30:00Z")
			for step := range uint64(150) {
				if step == seed%8*20 {
					m.Upgrade()
					m.wait(1)
				}
				switch way := m.draw.IntN(20); {
				case way < 2:
					m.changeLogin(modelLogins[m.draw.IntN(len(modelLogins))])
				case way < 6:
					m.Wait(m.draw.Int64N(96) * hour)
					m.wait(1)
				case way == 6 && len(m.runs) > 0:
					m.correctPrice()
				case way < 12 && len(m.runs) > 0:
					m.correct(m.draw.IntN(len(m.runs)))
				default:
					m.count()
				}
				for _, run := range m.runs {
					isKnown := func(old modelRun) bool {
						return old.sent == run.sent && old.project == run.project && old.booked == run.booked && old.isHistory == run.isHistory
					}
					if !slices.ContainsFunc(m.ever, isKnown) {
						m.ever = append(m.ever, *run)
					}
				}
				m.checkRandomReport()
			}
			m.verify()
			m.expireRecords()
			m.hasExpired = true
			for range 20 {
				m.checkRandomReport()
			}
		})
	}
}
