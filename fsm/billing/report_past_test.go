package billing_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	pb "acquired/proto/acquired/v1"
)

// TestLaterRecordsDoNotChangeAPastReport submits records of all functions out of order. Some share their
// time, move an instance to another plan, or set a gauge before the report's first period.
func TestLaterRecordsDoNotChangeAPastReport(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(12) {
		e, draw := abacusEstate(t), rand.New(rand.NewPCG(seed, 4))
		functions := []string{"gauge", "gauge", "gauge", "sum", "max", "interval"}
		for i, function := range functions {
			metric := &pb.UsageMetric{Name: "n", Function: function, Per: 3_600_000, Prices: priced("1 1 1")}
			if function == "interval" {
				metric.Before = product("before")
			}
			e.putOfAbacus(&pb.UsagePlan{Resource: vm, Name: fmt.Sprint("p", i), Metrics: []*pb.UsageMetric{metric}})
		}
		days := []string{"05-01", "04-30", "04-01", "03-31"}
		var times []int64
		var reports [][]*pb.UsageRow
		for step := range 30 {
			now := instant("2026-05-01T01:00:00Z").Add(time.Duration(step) * 10 * time.Minute)
			e.at(now.Format(time.RFC3339))
			plan, day := draw.IntN(len(functions)), days[draw.IntN(len(days))]
			e.submit(fmt.Sprintf("vm 2026-%sT0%d:00:00Z plan=p%d project=/project/USD instance=i%d n=%d",
				day, 3*draw.IntN(2), plan, draw.IntN(2), draw.IntN(3)))
			times = append(times, e.Position().Time)
			reports = append(reports, e.reportAt(times[step]))
		}
		if len(reports[len(reports)-1]) == 0 {
			t.Fatalf("seed %d: nothing was counted", seed)
		}
		for step, at := range times {
			if diff := cmp.Diff(reports[step], e.reportAt(at), protocmp.Transform()); diff != "" {
				t.Fatalf("seed %d, step %d (-then +now):\n%s", seed, step, diff)
			}
		}
	}
}

func (e *estate) reportAt(nanos int64) []*pb.UsageRow {
	e.t.Helper()
	rows, err := e.report(e.Operator, &pb.UsageReportRequest{Project: "/project/USD", By: []string{"period", "plan", "instance"}, AtUnixNanos: nanos})
	if err != nil {
		e.t.Fatalf("report at %d: %v", nanos, err)
	}
	return rows
}
