//go:build !quick

package machinetest

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
)

// bench is a machine to be measured, over the storage engine of a node. Of its 100 users, each
// is in 100 projects at depth 2.
type bench struct {
	b       *testing.B
	machine *fsm.Machine
	index   uint64
	made    int
}

const benchUsers, benchProjects = 100, 100

func newBench(b *testing.B) *bench {
	over, err := engine.Open(engine.Config{Dir: b.TempDir()})
	if err != nil {
		b.Fatal(err)
	}
	m := &bench{b: b, machine: fsm.New(over)}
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
	change := &pb.ChangeRequest{}
	for _, top := range []string{"/project", "/role"} {
		change.Changes = append(change.Changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: top, Directory: true}}})
	}
	members := make([]string, benchUsers)
	for i := range members {
		members[i] = fmt.Sprintf("/user/%d", i)
		change.Changes = append(change.Changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: members[i], Parents: true}}})
	}
	m.do(acl.Change.Name, change)
	m.do(project.Create.Name, &pb.CreateProjectRequest{Path: "/project/all", Manager: "/user/0"})
	for i := range benchProjects {
		m.do(project.Create.Name, &pb.CreateProjectRequest{Path: fmt.Sprintf("/project/all/%d", i), Manager: "/user/0", Members: members})
	}
	m.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: "/resource/cores"})
	m.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: "/resource/ram"})
	m.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: large, Parts: items("/resource/cores=5 /resource/ram=12000")})
	for _, of := range []string{"/resource/cores", "/resource/ram", "/resource/instance", large} {
		m.do(claim.SetLimit.Name, &pb.SetLimitRequest{Project: "/project", Resource: of, EachProject: "1000000000000", EachPrincipal: "1000000000000"})
	}
	return m
}

func encode(b *testing.B, req proto.Message) []byte {
	body, err := proto.Marshal(req)
	if err != nil {
		b.Fatal(err)
	}
	return body
}

func (m *bench) command(name string, req proto.Message) *statev1.Command {
	m.made++
	return &statev1.Command{
		Name: name, Body: encode(m.b, req), RequestId: fmt.Sprint(m.made),
		Caller: &statev1.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate},
	}
}

func (m *bench) do(name string, req proto.Message) { m.apply(m.command(name, req)) }

func (m *bench) apply(commands ...*statev1.Command) {
	m.b.Helper()
	m.index++
	data, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: int64(m.index), Commands: commands})
	if err != nil {
		m.b.Fatal(err)
	}
	for _, result := range m.machine.Apply(m.index, 1, data) {
		if result.Err != nil {
			m.b.Fatal(result.Err)
		}
	}
}

// place gives a command that places so many machines, and release one that ends them.
func (m *bench) place(call, count int) *statev1.Command {
	return m.command(claim.Place.Name, &pb.PlaceClaimsRequest{
		Project: fmt.Sprintf("/project/all/%d", call%benchProjects), Principal: fmt.Sprintf("/user/%d", call/7%benchUsers),
		Ids: ids(fmt.Sprint(call), count), Items: items(large),
	})
}

func (m *bench) release(call, count int) *statev1.Command {
	return m.command(claim.Release.Name, &pb.ReleaseClaimsRequest{Ids: ids(fmt.Sprint(call), count)})
}

// BenchmarkClaims places machines and releases them, while so many others are live. A machine
// counts as 4 resources in 3 projects. "heap-B/live" is what each of those costs in memory.
//
//	go test -run - -bench Claims -benchtime 2s ./fsm/claim/machinetest
func BenchmarkClaims(b *testing.B) {
	for _, live := range []int{10_000, 1_000_000} {
		for _, test := range []struct{ commands, count int }{{100, 1}, {1, 100}} {
			b.Run(fmt.Sprintf("live=%d/commands=%d/claims=%d", live, test.commands, test.count), func(b *testing.B) {
				m := newBench(b)
				empty, calls := heap(), 0
				for ; calls < live/claim.MaxIDs; calls++ {
					m.apply(m.place(calls, claim.MaxIDs))
				}
				each := float64(heap()-empty) / float64(live)
				began := cpu()
				for b.Loop() {
					for _, of := range []func(call, count int) *statev1.Command{m.place, m.release} {
						commands := make([]*statev1.Command, test.commands)
						for i := range commands {
							commands[i] = of(calls+i, test.count)
						}
						m.apply(commands...)
					}
					calls += test.commands
				}
				claims := float64(b.N * test.commands * test.count)
				b.ReportMetric(claims/b.Elapsed().Seconds(), "claims/s")
				b.ReportMetric(float64((cpu()-began).Microseconds())/claims, "cpu-µs/claim")
				b.ReportMetric(each, "heap-B/live")
			})
		}
	}
}

// BenchmarkPool places claims of one to three ports and releases those before, with 16 callers in an
// entry. What comes back is in pieces.
//
//	go test -run - -bench Pool ./fsm/claim/machinetest
func BenchmarkPool(b *testing.B) {
	const callers, count = 16, 50
	m := newBench(b)
	m.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: "/resource/port", Ranges: []string{"1-4000"}})
	began, calls := cpu(), 0
	for b.Loop() {
		var commands []*statev1.Command
		for i := range callers {
			commands = append(commands, m.command(claim.Place.Name, &pb.PlaceClaimsRequest{
				Project: "/project/all/1", Ids: ids(fmt.Sprint(calls+i), count), Items: items(fmt.Sprint("/resource/port=", 1+(calls/callers+i)%3)),
			}))
			if calls > 0 {
				commands = append(commands, m.release(calls+i-callers, count))
			}
		}
		m.apply(commands...)
		calls += callers
	}
	b.ReportMetric(float64((cpu()-began).Microseconds())/float64(calls*count), "cpu-µs/claim")
}

// cpu is how long the process has used a processor, which other processes do not change.
func cpu() time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		panic(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func heap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// BenchmarkRoom asks how many machines a user may have in a project.
//
//	go test -run - -bench Room ./fsm/claim/machinetest
func BenchmarkRoom(b *testing.B) {
	m := newBench(b)
	m.apply(m.place(0, claim.MaxIDs))
	v := m.machine.View(command.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate})
	defer v.Close()
	for b.Loop() {
		res, err := fsm.Ask(v, claim.Room, &pb.RoomRequest{Project: "/project/all/0", Principal: "/user/0", Items: items(large)})
		if err != nil || res.Bound.Used == 0 {
			b.Fatal(res, err)
		}
	}
}
