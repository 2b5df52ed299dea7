package billing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// TestGaugeReportsAgainstModel adds up levels hour by hour. Some histories have one instance, and some have
// months without a record.
func TestGaugeReportsAgainstModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		e, draw := funded(t), rand.New(rand.NewPCG(seed, 3))
		now := instant("2026-03-20T00:00:00Z")
		from, until := instant("2026-04-01T00:00:00Z"), instant("2026-09-01T00:00:00Z")
		levels := make([]int, 1+seed%3)
		want := map[string]map[string]int{"month": {}, "day": {}, "instance": {}}
		e.at(now.Format(time.RFC3339))
		for step := range 12 {
			changed := draw.IntN(len(levels))
			levels[changed] = draw.IntN(4)
			fsmtest.Must(e.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
				Id: fmt.Sprint(step), Project: physics, Resource: vm, Plan: "basic", Instance: fmt.Sprint(changed), EndUnixNanos: now.UnixNano(),
				Measures: []*pb.UsageMeasure{{Name: "gib", Quantity: fmt.Sprint(levels[changed])}},
			}}})
			if step%4 == 3 {
				e.put(vmPlan(fmt.Sprint("0.0", step)))
			}
			for range []int{5, 24, 100, 1500}[draw.IntN(4)] {
				for instance, level := range levels {
					if level != 0 && !now.Before(from) && now.Before(until) {
						want["month"][now.Format("2006-01")] += level
						want["day"][now.Format(time.DateOnly)] += level
						want["instance"][fmt.Sprint(instance)] += level
					}
				}
				now = now.Add(time.Hour)
			}
			e.at(now.Add(time.Duration(e.EntryNanos)).Format(time.RFC3339Nano)) // at stops one entry early
			for by, hours := range want {
				e.wantQuantities(&pb.UsageReportRequest{By: []string{by}, FromUnixNanos: from.UnixNano(), UntilUnixNanos: until.UnixNano()}, hours)
			}
		}
	}
}

func (e *estate) wantQuantities(req *pb.UsageReportRequest, quantities map[string]int) {
	e.t.Helper()
	var got, want []string
	for name, quantity := range quantities {
		want = append(want, fmt.Sprint(name, " ", quantity))
	}
	slices.Sort(want)
	rows, err := e.report(e.Operator, req)
	for _, r := range rows {
		got = append(got, r.Month+r.Day+r.Instance+" "+r.Quantity)
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		e.t.Fatalf("%v: %v (-want +got):\n%s", req, err, diff)
	}
}

func TestReportFindsAGaugeBetweenSummedResources(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.project(chemistry)
	for i, p := range []*pb.UsagePlan{storePlan("1", "1"), vmPlan("1"), storePlan("1", "1")} {
		p.Resource = fmt.Sprint("/resource/r", i)
		p.Metrics = slices.DeleteFunc(p.Metrics, func(m *pb.UsageMetric) bool { return m.Function == "max" })
		fsmtest.Must(e.Operator, claim.PutResource, &pb.PutResourceRequest{Path: p.Resource})
		e.put(p)
	}
	e.at("2026-03-03T12:00:00Z")
	for _, of := range []string{" project=" + physics, " project=" + chemistry} {
		e.wantSubmit("counted, counted", "r0 2026-03-03T01:00:00Z calls=1000"+of, "r2 2026-03-03T01:00:00Z calls=1000"+of)
		e.wantSubmit("counted, counted", "r1 2026-03-03T01:00:00Z gib=5"+of, "r1 2026-03-03T02:00:00Z gib=0"+of)
	}
	var got []string
	for _, row := range ask(e, e.Operator, billing.Report, &pb.UsageReportRequest{By: []string{"resource"}}).Rows {
		got = append(got, row.Resource+" "+row.Quantity)
	}
	wantText(t, "the report", fmt.Sprint(got), "[/resource/r0 2 /resource/r1 10 /resource/r2 2]")
}
