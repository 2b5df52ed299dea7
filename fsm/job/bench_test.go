//go:build !quick

package job_test

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
)

// bench is a machine to be measured, over the storage engine of a node.
type bench struct {
	b       *testing.B
	machine *fsm.Machine
	index   uint64
	now     int64
	worker  uint64
}

func newBench(b *testing.B) *bench {
	over, err := engine.Open(engine.Config{Dir: b.TempDir()})
	if err != nil {
		b.Fatal(err)
	}
	m := &bench{b: b, machine: fsm.New(over), now: 1_800_000_000 * second}
	b.Cleanup(func() {
		m.machine.Close()
		if err := over.Close(); err != nil {
			b.Error(err)
		}
	})
	m.apply(&statev1.Command{
		Name: system.RaiseFormat.Name, Caller: &statev1.Caller{Principal: string(command.System)},
		Body: encode(b, &statev1.RaiseFormatRequest{Format: system.Format}),
	})
	m.do(ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	m.do(ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: physics, Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true})
	m.do(ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: income, Asset: "USD"})
	m.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: "/resource/cluster"})
	m.do(billing.PutPlan.Name, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/cluster", Name: "basic", WithoutPrice: "fail", Revenue: []string{income},
		Metrics: []*pb.UsageMetric{{Name: "core", Function: "sum", Per: 3_600_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.05"}}}},
	}})
	m.do(job.CreateQueue.Name, &pb.CreateQueueRequest{Path: short, Resource: "/resource/cluster", Plan: "basic"})
	m.do(job.CreateQueue.Name, &pb.CreateQueueRequest{Path: free})
	m.worker = m.do(job.Join.Name, &pb.JoinWorkersRequest{Queues: []string{short, free}, LeaseSeconds: 7 * 24 * 3600}).(*pb.JoinWorkersResponse).Worker
	return m
}

func encode(b *testing.B, m proto.Message) []byte {
	b.Helper()
	body, err := proto.Marshal(m)
	if err != nil {
		b.Fatal(err)
	}
	return body
}

func (m *bench) command(name string, req proto.Message) *statev1.Command {
	return &statev1.Command{
		Name: name, Body: encode(m.b, req), Caller: &statev1.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate},
	}
}

func (m *bench) do(name string, req proto.Message) proto.Message {
	m.b.Helper()
	return m.apply(m.command(name, req))[0].Response
}

func (m *bench) apply(commands ...*statev1.Command) []fsm.Result {
	m.b.Helper()
	m.index++
	m.now += second
	data, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: m.now, Commands: commands})
	if err != nil {
		m.b.Fatal(err)
	}
	results := m.machine.Apply(m.index, 1, data)
	for _, result := range results {
		if result.Err != nil {
			m.b.Fatal(result.Err)
		}
	}
	return results
}

// cycle submits jobs, one or all in a call, takes them and completes them, 64 commands an entry.
func (m *bench) cycle(queue string, each bool) {
	const jobs = 64
	one := spec(queue)
	var submits, completes []*statev1.Command
	for range jobs {
		submits = append(submits, m.command(job.Submit.Name, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{one}}))
	}
	if !each {
		all := &pb.SubmitJobsRequest{}
		for range jobs {
			all.Jobs = append(all.Jobs, one)
		}
		submits = []*statev1.Command{m.command(job.Submit.Name, all)}
	}
	m.apply(submits...)
	taken := m.do(job.Take.Name, &pb.TakeJobsRequest{Worker: m.worker, Free: &pb.JobSize{CoreThousandths: 1000 * jobs}, Max: jobs}).(*pb.TakeJobsResponse)
	if len(taken.Jobs) != jobs {
		m.b.Fatalf("%d of %d jobs are taken", len(taken.Jobs), jobs)
	}
	for _, t := range taken.Jobs {
		completes = append(completes, m.command(job.Complete.Name, &pb.CompleteJobRequest{Id: t.Id, Token: t.Token, Milliseconds: 500}))
	}
	m.apply(completes...)
}

// BenchmarkJobs measures what a job costs in Apply, from its submission to its end: free, with a
// hold for 64, and with a hold and a payment of its own.
func BenchmarkJobs(b *testing.B) {
	for _, load := range []struct {
		name, queue string
		each        bool
	}{{"free", free, true}, {"hold=64", short, false}, {"hold=1", short, true}} {
		b.Run(load.name, func(b *testing.B) {
			m := newBench(b)
			begin := processorTime(b)
			for b.Loop() {
				m.cycle(load.queue, load.each)
			}
			b.ReportMetric(float64(processorTime(b)-begin)/float64(64*b.N), "cpu-ns/job")
		})
	}
}

// processorTime is what the process used of processors: other processes do not count.
func processorTime(b *testing.B) int64 {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return used.Utime.Nano() + used.Stime.Nano()
}

// BenchmarkTake takes a job while many wait: that must not depend on how many, nor must memory.
// With ACQUIRED_LONG=1 also a million and ten million wait: to submit those takes minutes.
func BenchmarkTake(b *testing.B) {
	counts := []int{1000, 100_000}
	if os.Getenv("ACQUIRED_LONG") != "" {
		counts = append(counts, 1_000_000, 10_000_000)
	}
	for _, waiting := range counts {
		b.Run(fmt.Sprint(waiting), func(b *testing.B) {
			m := newBench(b)
			before := heap()
			all := &pb.SubmitJobsRequest{}
			for range job.MaxSubmitted {
				all.Jobs = append(all.Jobs, spec(free))
			}
			for range waiting / len(all.Jobs) {
				m.do(job.Submit.Name, all)
			}
			grown, taken, used := heap()-before, 0, int64(0)
			for b.Loop() {
				begin := processorTime(b)
				res := m.do(job.Take.Name, &pb.TakeJobsRequest{Worker: m.worker, Free: &pb.JobSize{CoreThousandths: 1000}}).(*pb.TakeJobsResponse)
				used += processorTime(b) - begin
				if len(res.Jobs) != 1 {
					b.Fatal("nothing is taken")
				}
				if taken++; taken%(job.MaxSubmitted/2) == 0 {
					m.do(job.Submit.Name, &pb.SubmitJobsRequest{Jobs: all.Jobs[:job.MaxSubmitted/2]})
				}
			}
			b.ReportMetric(float64(used)/float64(b.N), "cpu-ns/op")
			b.ReportMetric(float64(grown)/1e6, "MB")
		})
	}
}

// heap is the memory in use, in bytes.
func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// BenchmarkCall finds the worker for a job while 10,000 wait at a node. A node does that after
// each entry of the log, for a tenth of the time at most.
func BenchmarkCall(b *testing.B) {
	m := newBench(b)
	before := heap()
	guests := make([]job.Guest, 10_000)
	join := m.command(job.Join.Name, &pb.JoinWorkersRequest{Queues: []string{free}, LeaseSeconds: 7 * 24 * 3600})
	for i := range guests {
		res := m.apply(join)[0].Response.(*pb.JoinWorkersResponse)
		guests[i].Request = &pb.WaitForJobsRequest{Worker: res.Worker, Free: &pb.JobSize{CoreThousandths: 4000}}
	}
	grown := heap() - before
	m.do(job.Submit.Name, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec(free)}})
	v := m.machine.View(command.Caller{})
	defer v.Close()
	begin := processorTime(b)
	for b.Loop() {
		called := 0
		for _, answer := range job.Call(v, guests) {
			if answer != nil {
				called++
			}
		}
		if called != 1 {
			b.Fatalf("%d workers are called for one job", called)
		}
	}
	b.ReportMetric(float64(processorTime(b)-begin)/float64(b.N), "cpu-ns/op")
	b.ReportMetric(float64(grown)/1e6, "MB")
}
