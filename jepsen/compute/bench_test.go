package compute

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"acquired/client"
	"acquired/client/work"
	"acquired/jepsen/cluster"
	pb "acquired/proto/acquired/v1"
)

func submitArray(b *testing.B, c *client.Client, tasks int) {
	spec := &pb.JobSpec{Queue: "/queue/q", Payer: "/account/buyer", Command: []string{"true"}, Array: fmt.Sprint("1-", tasks)}
	if _, err := c.Job.Submit(b.Context(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}); err != nil {
		b.Fatal(err)
	}
}

func BenchmarkSubmitArrayOfAMillion(b *testing.B) {
	c := cluster.Start(b, cluster.Options{})
	openShop(b, c)
	for cl := c.Dial(); b.Loop(); {
		submitArray(b, cl, 1_000_000)
	}
}

// BenchmarkEmptyJobs runs 10,000 paid jobs on three nodes and two workers: Go functions that return
// at once, or processes of true under "worker run".
func BenchmarkEmptyJobs(b *testing.B) {
	const jobs = 10_000
	for name, startWorker := range map[string]func(*testing.B, *cluster.Cluster){
		"functions": func(b *testing.B, c *cluster.Cluster) {
			var running sync.WaitGroup
			b.Cleanup(running.Wait)
			w, cl := work.Worker{Queues: []string{"/queue/q"}, Size: &pb.JobSize{CoreThousandths: 64_000}}, c.Dial()
			running.Go(func() { _ = work.Run(b.Context(), cl, w, func(context.Context, *work.Task) error { return nil }) })
		},
		"processes": func(b *testing.B, c *cluster.Cluster) {
			background(b, c, nil, "worker", "run", "/queue/q", "--cores", "16")
		},
	} {
		b.Run(name, func(b *testing.B) {
			c := cluster.Start(b, cluster.Options{})
			openShop(b, c)
			startWorker(b, c)
			startWorker(b, c)
			cl, want := c.Dial(), uint64(0)
			for b.Loop() {
				submitArray(b, cl, jobs)
				want += jobs + 1
				eventually(b, "all have ended", func() bool { return counts(b, cl, "/queue/q").GetEnded() == want })
			}
			b.ReportMetric(float64(b.N)*jobs/b.Elapsed().Seconds(), "jobs/s")
		})
	}
}
