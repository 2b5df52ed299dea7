//go:build !quick

package billing_test

import (
	"testing"
	"time"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// BenchmarkSpending lists all pages of a project's month with 120,000 jobs.
//
//	go test -run - -bench Spending -benchtime 1x ./fsm/billing
func BenchmarkSpending(b *testing.B) {
	c := newCountingCentre(b, system.Format)
	for range 120 {
		req := &pb.SubmitUsageRequest{}
		for range 1000 {
			c.now -= minute * 2 / 3 // three jobs a minute
			r := c.nextRecord("jobs")
			r.Project = physics
			req.Records = append(req.Records, r)
		}
		c.do(billing.Submit.Name, req)
	}
	v := c.machine.View(command.Caller{Principal: command.System})
	defer v.Close()
	for _, by := range []string{"day", "job"} {
		b.Run(by, func(b *testing.B) {
			rows, longest, began := 0, time.Duration(0), cpu()
			for b.Loop() {
				req := &pb.RechargesRequest{Project: physics, By: by}
				for more := true; more; more = req.Cursor != "" {
					before := cpu()
					res, err := fsm.Ask(v, billing.Recharges, req)
					if err != nil {
						b.Fatal(err)
					}
					longest = max(longest, cpu()-before)
					rows += len(res.Rows)
					req.Cursor = res.Cursor
				}
			}
			b.ReportMetric(float64(rows/b.N), "rows")
			b.ReportMetric(float64((cpu()-began).Milliseconds())/float64(b.N), "cpu-ms")
			b.ReportMetric(float64(longest.Milliseconds()), "longest-page-cpu-ms")
		})
	}
}
