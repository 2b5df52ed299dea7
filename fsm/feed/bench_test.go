//go:build linux && !quick

package feed_test

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/feed"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
)

// bench is a centre on the storage engine of a node.
type bench struct {
	*centre
	machine *fsm.Machine
	index   uint64
	time    int64
}

func newBench(b *testing.B) *bench {
	c := newCentre(b)
	c.grant("everyone", hpc, "View")
	pebble, err := engine.Open(engine.Config{Dir: b.TempDir()})
	if err != nil {
		b.Fatal(err)
	}
	c.Save().CopyTo(pebble)
	m := &bench{centre: c, machine: fsm.New(pebble), index: c.Position().Index, time: c.Position().Time}
	b.Cleanup(func() {
		m.machine.Close()
		if err := pebble.Close(); err != nil {
			b.Error(err)
		}
	})
	m.apply(project.AddMembers.Name, &pb.AddMembersRequest{Project: "/project/physics", Members: []*pb.NewMember{{Principal: "/user/pat"}}})
	return m
}

var operator = command.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate}

func threadNanos() int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now); err != nil {
		panic(err)
	}
	return now.Nano()
}

// apply applies one log entry, and returns the CPU time of Apply on this thread.
func (m *bench) apply(name string, requests ...proto.Message) (results []fsm.Result, nanos int64) {
	m.index++
	m.time += calendar.Second / 100
	entry := &statev1.Entry{UnixNanos: m.time}
	for _, req := range requests {
		body, err := proto.Marshal(req)
		if err != nil {
			m.t.Fatal(err)
		}
		entry.Commands = append(entry.Commands, &statev1.Command{Name: name, Caller: fsm.EncodeCaller(&operator), RequestId: m.newID(), Body: body})
	}
	data, err := fsm.EncodeEntry(entry)
	if err != nil {
		m.t.Fatal(err)
	}
	began := threadNanos()
	results = m.machine.Apply(m.index, 1, data)
	nanos = threadNanos() - began
	for _, result := range results {
		if result.Err != nil {
			m.t.Fatal(result.Err)
		}
	}
	return results, nanos
}

func repeat(count int, request func() proto.Message) (all []proto.Message) {
	for range count {
		all = append(all, request())
	}
	return all
}

// A workload does count things together, and returns the CPU time that applying them took.
type workload func(m *bench, count int) (nanos int64)

func transfers(m *bench, count int) int64 {
	_, nanos := m.apply(ledger.Transfer.Name, repeat(count, func() proto.Message { return m.payment("/account/physics", revenue) })...)
	return nanos
}

func sales(m *bench, count int) int64 {
	one := []*pb.SaleMeasure{{Name: "start", Quantity: "1"}}
	user := &statev1.Caller{Principal: "/user/pat", Method: command.ByCertificate, IssuedUnixNanos: m.time}
	order := &statev1.ReserveSale{User: user, Resource: hpc, Plan: "basic", Project: "physics", AtMost: one}
	results, reserving := m.apply(billing.Reserve.Name, repeat(count, func() proto.Message { return order })...)
	var finishes []proto.Message
	for _, result := range results {
		finishes = append(finishes, &pb.FinishRequest{Id: result.Response.(*pb.ReserveResponse).Sale.Id, Measures: one})
	}
	_, finishing := m.apply(billing.Finish.Name, finishes...)
	return reserving + finishing
}

func jobs(m *bench, count int) int64 {
	submission := &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{jobOf("physics", batch)}}
	_, submitting := m.apply(job.Submit.Name, repeat(count, func() proto.Message { return submission })...)
	results, taking := m.apply(job.Take.Name, &pb.TakeJobsRequest{Worker: m.worker, Free: &pb.JobSize{CoreThousandths: 1000 * uint64(count)}, Max: uint32(count)})
	var completions []proto.Message
	for _, taken := range results[0].Response.(*pb.TakeJobsResponse).Jobs {
		completions = append(completions, &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token, Milliseconds: 1})
	}
	_, completing := m.apply(job.Complete.Name, completions...)
	return submitting + taking + completing
}

func usage(m *bench, count int) int64 {
	_, nanos := m.apply(billing.Submit.Name, repeat(count, func() proto.Message {
		return &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{m.record("physics")}}
	})...)
	return nanos
}

func settings(m *bench, count int) int64 {
	_, nanos := m.apply(project.Change.Name, repeat(count, func() proto.Message {
		return &pb.ChangeProjectRequest{Path: "/project/physics", Title: new(m.newID())}
	})...)
	return nanos
}

func median(all []int64) float64 {
	slices.Sort(all)
	return float64(all[len(all)/2])
}

// BenchmarkWrite measures what the feed adds to a write. It alternates between applying with and without the feed's hook,
// and compares the medians of the thread's CPU time, so that other processes matter little. The control is a second
// series without the hook, and shows the noise.
func BenchmarkWrite(b *testing.B) {
	domain := &fsm.Domains[slices.IndexFunc(fsm.Domains, func(d fsm.Domain) bool { return d.Schema == &feed.Schema })]
	for _, load := range []struct {
		name string
		run  workload
	}{{"transfer", transfers}, {"sale", sales}, {"job", jobs}} {
		for _, count := range []int{1, 50} {
			b.Run(fmt.Sprint(load.name, "/together=", count), func(b *testing.B) {
				m := newBench(b)
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
				defer func() { domain.EndEntry = feed.EndEntry }()
				const without, with, control = 0, 1, 2
				var times [3][]int64
				for round := 0; b.Loop(); round++ {
					for turn := range times {
						series := (round + turn) % len(times)
						domain.EndEntry = nil
						if series == with {
							domain.EndEntry = feed.EndEntry
						}
						times[series] = append(times[series], load.run(m, count))
					}
				}
				base := median(times[without])
				b.ReportMetric(base/float64(count), "cpu-ns/write")
				b.ReportMetric(100*(median(times[with])/base-1), "%feed")
				b.ReportMetric(100*(median(times[control])/base-1), "%control")
			})
		}
	}
}

// BenchmarkRead reads and encodes full pages for a project's manager. It counts the CPU time of the whole process, which
// includes garbage collection.
func BenchmarkRead(b *testing.B) {
	for _, load := range []struct {
		kind string
		run  workload
	}{{"journal", transfers}, {"usage", usage}, {"job", jobs}, {"setting", settings}} {
		b.Run(load.kind, func(b *testing.B) {
			m := newBench(b)
			start := fmt.Sprint(m.index)
			for range 600 {
				load.run(m, 5)
			}
			v := m.machine.View(command.Caller{Principal: "/user/partial", Method: command.ByCertificate, Issued: m.time})
			defer v.Close()
			runtime.GC()
			delivered, began := 0, processNanos(b)
			for b.Loop() {
				delivered += readAndEncode(b, v, from(start, load.kind))
			}
			b.ReportMetric(float64(delivered)*1e9/float64(processNanos(b)-began), "changes/cpu-s")
		})
	}
}

func readAndEncode(b *testing.B, v *command.ReadView, req *pb.FeedChangesRequest) (delivered int) {
	for {
		page, err := fsm.Ask(v, feed.Changes, req)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := proto.Marshal(page); err != nil {
			b.Fatal(err)
		}
		delivered += len(page.Changes)
		req.Cursor = page.Cursor
		if page.Done {
			return delivered
		}
	}
}

func processNanos(b *testing.B) int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &now); err != nil {
		b.Fatal(err)
	}
	return now.Nano()
}
