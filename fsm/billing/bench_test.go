//go:build !quick

package billing_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
)

// bench is a machine to be measured, over the storage engine of a node.
type bench struct {
	b          *testing.B
	machine    *fsm.Machine
	folder     string
	index      uint64
	made, sent int
	now        int64
	// work is that of all commands so far.
	work int64
}

func newBench(b *testing.B) *bench { return benchAt(b, system.Format) }

func benchAt(b *testing.B, format uint32) *bench {
	m := &bench{b: b, folder: b.TempDir(), now: instant("2026-03-10T12:00:00Z").UnixNano()}
	over, err := engine.Open(engine.Config{Dir: m.folder})
	if err != nil {
		b.Fatal(err)
	}
	m.machine = fsm.New(over)
	b.Cleanup(func() {
		m.machine.Close()
		if err := over.Close(); err != nil {
			b.Error(err)
		}
	})
	m.do(system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: format})
	change := &pb.ChangeRequest{}
	for _, top := range []string{"/project", "/role", "/user"} {
		change.Changes = append(change.Changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: top, Directory: true}}})
	}
	change.Changes = append(change.Changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/user/ada"}}})
	m.do(acl.Change.Name, change)
	m.do(project.Create.Name, &pb.CreateProjectRequest{Path: physics, Manager: "/user/ada"})
	m.do(ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	for _, p := range []string{"/account/cloud", "/account/physics"} {
		m.do(ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: p, Asset: "USD", Overdraft: ledger.Unlimited})
	}
	for _, p := range []string{store, vm} {
		m.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: p})
	}
	m.do(project.SetPayer.Name, &pb.SetPayerRequest{Project: physics, Accounts: []string{"/account/physics"}, Resources: []string{"/resource"}, Most: "1000000000"})
	m.do(billing.PutPlan.Name, &pb.PutPlanRequest{Plan: storePlan("0.05", "1.20")})
	m.do(billing.PutPlan.Name, &pb.PutPlanRequest{Plan: vmPlan("0.010")})
	return m
}

func (m *bench) do(name string, requests ...proto.Message) []fsm.Result {
	m.b.Helper()
	m.index++
	entry := &statev1.Entry{UnixNanos: m.now}
	for _, req := range requests {
		body, err := proto.Marshal(req)
		if err != nil {
			m.b.Fatal(err)
		}
		m.made++
		entry.Commands = append(entry.Commands, &statev1.Command{
			Name: name, Body: body, RequestId: fmt.Sprint(m.made), Caller: &statev1.Caller{Principal: string(command.System)},
		})
	}
	data, err := fsm.EncodeEntry(entry)
	if err != nil {
		m.b.Fatal(err)
	}
	results := m.machine.Apply(m.index, 1, data)
	for _, result := range results {
		if result.Err != nil {
			m.b.Fatal(result.Err)
		}
		m.work += result.Work
	}
	return results
}

// submit makes a request of so many records, each of another of 10,000 instances.
func (m *bench) submit(count int) *pb.SubmitUsageRequest {
	req := &pb.SubmitUsageRequest{Records: make([]*pb.UsageRecord, count)}
	for i := range req.Records {
		m.sent++
		req.Records[i] = &pb.UsageRecord{
			Source: "/workload/cloud", Id: strconv.Itoa(m.sent), Project: physics, Resource: store, Plan: "basic", Instance: strconv.Itoa(m.sent * 7 % 10_000),
			EndUnixNanos: m.now - m.now%1_000_000, Measures: []*pb.UsageMeasure{{Name: "calls", Quantity: "1000"}, {Name: "gib", Quantity: "2"}},
		}
	}
	return req
}

// BenchmarkSubmit counts records in lists of 100, ten lists an entry, where so many are stored. A
// record has a sum and a max. "disk-B/record" is what each costs.
//
//	go test -run - -bench Submit -benchtime 2s ./fsm/billing
//	ACQUIRED_LONG=1 go test -run - -bench Submit -benchtime 2s -timeout 2h ./fsm/billing
func BenchmarkSubmit(b *testing.B) {
	for _, stored := range []int{100_000, 10_000_000} {
		if stored > 100_000 && os.Getenv("ACQUIRED_LONG") != "1" {
			continue
		}
		b.Run(fmt.Sprint("stored=", stored), func(b *testing.B) {
			m := newBench(b)
			next := func() {
				var all []proto.Message
				for range 10 {
					all = append(all, m.submit(100))
				}
				m.now += 100_000_000
				m.do(billing.Submit.Name, all...)
			}
			for m.sent < stored {
				next()
			}
			size := sizeOf(b, m.folder) / float64(stored)
			began := cpu()
			for b.Loop() {
				next()
			}
			records := float64(b.N * 1000)
			b.ReportMetric(records/b.Elapsed().Seconds(), "records/s")
			b.ReportMetric(float64((cpu()-began).Microseconds())/records, "cpu-µs/record")
			b.ReportMetric(size, "disk-B/record")
		})
	}
}

func sizeOf(b *testing.B, folder string) (sum float64) {
	if err := filepath.Walk(folder, func(_ string, info os.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			sum += float64(info.Size())
		}
		return err
	}); err != nil {
		b.Fatal(err)
	}
	return sum
}

// cpu is how long the process has used a processor, which other processes do not change.
func cpu() time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		panic(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkAMonthEnds has the gauges of so many instances, in a thousand projects, run into the next
// month, while a caller goes on each minute. "longest-ms" is the longest that its entry took,
// "usual-ms" the median.
//
//	go test -run - -bench AMonthEnds -benchtime 1x ./fsm/billing
func BenchmarkAMonthEnds(b *testing.B) {
	instances := 100_000
	if os.Getenv("ACQUIRED_LONG") == "1" {
		instances = 1_000_000
	}
	for b.Loop() {
		m := newBench(b)
		for i := range 1000 {
			manager := "/user/m" + strconv.Itoa(i/100) // who has 256 roles at most, two for each
			if i%100 == 0 {
				m.do(acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: manager}}}}})
			}
			m.do(project.Create.Name, &pb.CreateProjectRequest{Path: physics + "/" + strconv.Itoa(i), Manager: manager})
		}
		for i := 0; i < instances; i += 1000 {
			req := m.submit(1000)
			for j, r := range req.Records {
				r.Project, r.Resource, r.Instance = physics+"/"+strconv.Itoa(j), vm, strconv.Itoa(i)
				r.Measures = []*pb.UsageMeasure{{Name: "gib", Quantity: "1"}}
			}
			m.do(billing.Submit.Name, req)
		}
		var took []time.Duration
		for m.now = instant("2026-03-31T20:00:00Z").UnixNano(); m.now < instant("2026-04-01T04:00:00Z").UnixNano(); m.now += 60_000_000_000 {
			began := time.Now()
			m.do(billing.Submit.Name, m.submit(100))
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "usual-ms")
		b.ReportMetric(float64(took[len(took)-1].Microseconds())/1000, "longest-ms")
		v := m.machine.View(command.Caller{Principal: command.System})
		began := time.Now()
		res, err := fsm.Ask(v, billing.Report, &pb.UsageReportRequest{Project: physics, Resource: vm, By: []string{"metric"}, FromUnixNanos: instant("2026-03-01T00:00:00Z").UnixNano()})
		if err != nil || len(res.Rows) != 1 {
			b.Fatal(res, err)
		}
		b.ReportMetric(float64(time.Since(began).Microseconds())/float64(instances), "report-µs/series")
		v.Close()
	}
}
