//go:build !quick

package billing_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"syscall"
	"testing"
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	countedUsers    = 300
	countedProjects = 40
	// countedPerRound is how many records one format counts before the other has its turn.
	countedPerRound = 1000
)

// countingCentre counts the records of a month at one format.
type countingCentre struct {
	*bench
	draw *rand.Rand
}

// countingCost is what counting has used.
type countingCost struct {
	elapsed, user time.Duration
	allocations   uint64
	work          int64
}

func newCountingCentre(b *testing.B, format uint32) *countingCentre {
	c := &countingCentre{benchAt(b, format), rand.New(rand.NewPCG(1, 2))}
	c.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: hpc})
	c.do(billing.PutPlan.Name, &pb.PutPlanRequest{Plan: hpcPlan("0.00001")})
	for i := range countedUsers {
		login := fmt.Sprint("user", i)
		c.do(acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/user/" + login}}}}})
		c.do(acl.SetUnixName.Name, &pb.SetUnixNameRequest{Principal: "/user/" + login, Name: login})
	}
	for i := range countedProjects {
		c.do(project.Create.Name, &pb.CreateProjectRequest{Path: fmt.Sprint(physics, "/", i), Manager: "/user/ada"})
	}
	c.now = instant("2026-04-01T00:00:00Z").UnixNano()
	return c
}

// nextRecord returns usage that ends a minute after the last. A few users have most of it, and one job in
// five has run for up to three days.
func (c *countingCentre) nextRecord(kind string) *pb.UsageRecord {
	c.sent++
	c.now += minute
	user := c.draw.IntN(1 + c.draw.IntN(countedUsers))
	r := &pb.UsageRecord{
		Source: "cloud", Id: fmt.Sprint(c.sent, "-1"), Project: fmt.Sprint(physics, "/", user%countedProjects), Plan: "basic",
		Instance: fmt.Sprint(user, "-", c.draw.IntN(3)), Consumer: fmt.Sprint("user", user), EndUnixNanos: c.now,
		Measures: []*pb.UsageMeasure{{Name: "gib", Quantity: fmt.Sprint(1 + c.draw.IntN(64))}},
	}
	switch kind {
	case "gauges":
		r.Resource = vm
	case "maxima":
		r.Resource = store
		r.Measures = append(r.Measures, &pb.UsageMeasure{Name: "calls", Quantity: "1000"})
	case "jobs":
		minutes := 1 + c.draw.Int64N(120)
		if c.draw.IntN(5) == 0 {
			minutes *= 36
		}
		r.Source, r.Resource, r.Instance = "slurm/hpc", hpc, fmt.Sprint("partition", c.draw.IntN(3))
		r.StartUnixNanos = c.now - minutes*minute
		r.Measures = []*pb.UsageMeasure{{Name: "billing", Quantity: fmt.Sprint(minutes * 60 * 16)}}
	}
	return r
}

// countRound counts the next records, and adds what that takes to cost. The bills that have become due are
// settled first, which is not measured.
func (c *countingCentre) countRound(kind string, batch int, cost *countingCost) {
	requests := make([]*pb.SubmitUsageRequest, countedPerRound/batch)
	for i := range requests {
		requests[i] = &pb.SubmitUsageRequest{}
		for range batch {
			requests[i].Records = append(requests[i].Records, c.nextRecord(kind))
		}
	}
	for range countedProjects {
		c.do(system.Tick.Name, &statev1.TickRequest{})
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began, user, work := time.Now(), userTime(), c.work
	for _, req := range requests {
		c.do(billing.Submit.Name, req)
	}
	cost.elapsed += time.Since(began)
	cost.user += userTime() - user
	cost.work += c.work - work
	runtime.ReadMemStats(&after)
	cost.allocations += after.Mallocs - before.Mallocs
}

func userTime() time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		panic(err)
	}
	return time.Duration(used.Utime.Nano())
}

// BenchmarkCountByFormat counts the same 40,000 records of a month at formats 4 and 5, which take turns.
// It reports what a record costs at format 4, and the ratios of format 5 to that.
//
//	go test -run - -bench CountByFormat -benchtime 3x ./fsm/billing
func BenchmarkCountByFormat(b *testing.B) {
	const rounds = 40
	for _, kind := range []string{"jobs", "gauges", "maxima"} {
		for _, batch := range []int{1, 1000} {
			b.Run(fmt.Sprint(kind, "/batch=", batch), func(b *testing.B) {
				var cost4, cost5 countingCost
				for b.Loop() {
					centre4, centre5 := newCountingCentre(b, 4), newCountingCentre(b, 5)
					for range rounds {
						centre4.countRound(kind, batch, &cost4)
						centre5.countRound(kind, batch, &cost5)
					}
				}
				records := float64(b.N * rounds * countedPerRound)
				b.ReportMetric(float64(cost4.user.Microseconds())/records, "user-µs@4")
				b.ReportMetric(float64(cost4.allocations)/records, "allocs@4")
				b.ReportMetric(float64(cost4.work)/records, "work@4")
				b.ReportMetric(float64(cost5.elapsed)/float64(cost4.elapsed), "time-ratio")
				b.ReportMetric(float64(cost5.user)/float64(cost4.user), "user-ratio")
				b.ReportMetric(float64(cost5.allocations)/float64(cost4.allocations), "allocs-ratio")
				b.ReportMetric(float64(cost5.work)/float64(cost4.work), "work-ratio")
			})
		}
	}
}
