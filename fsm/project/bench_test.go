package project_test

import (
	"fmt"
	"iter"
	"runtime"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// noEngine keeps nothing, so that what is measured is what a node has in memory.
type noEngine struct{}

func (noEngine) Snapshot() kv.Snapshot     { return noEngine{} }
func (noEngine) Commit([]kv.Write)         {}
func (noEngine) Get([]byte) ([]byte, bool) { return nil, false }
func (noEngine) Close()                    {}
func (noEngine) Scan(_, _ []byte, _ bool) iter.Seq2[[]byte, []byte] {
	return func(func(key, value []byte) bool) {}
}

// BenchmarkProjects makes projects, and says what one takes in memory with so many members. Then
// it asks whether a member may do an action.
//
//	go test -run - -bench Projects ./fsm/project
func BenchmarkProjects(b *testing.B) {
	for _, members := range []int{1, 11} {
		b.Run(fmt.Sprint("members=", members), func(b *testing.B) { benchmarkProjects(b, members) })
	}
}

func benchmarkProjects(b *testing.B, members int) {
	const count = 2_000
	machine, index := fsm.New(noEngine{}), uint64(1)
	apply := func(caller *statev1.Caller, name string, req proto.Message) {
		body, err := proto.Marshal(req)
		if err != nil {
			b.Fatal(err)
		}
		entry, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: int64(index), Commands: []*statev1.Command{{Name: name, Caller: caller, Body: body}}})
		if err != nil {
			b.Fatal(err)
		}
		index++
		if err := machine.Apply(index, 1, entry)[0].Err; err != nil {
			b.Fatal(err)
		}
	}
	cluster := fsm.EncodeCaller(&command.Caller{Principal: command.System})
	apply(cluster, system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: system.Format})
	changes := []*pb.Change{
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}},
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/role", Directory: true}}},
	}
	person := func(i int) string { return fmt.Sprintf("/user/u%d", i%count) }
	for i := range count {
		changes = append(changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: person(i), Parents: i == 0}}})
	}
	apply(cluster, acl.Change.Name, &pb.ChangeRequest{Changes: changes})
	apply(cluster, project.PutActions.Name, &pb.PutActionsRequest{Service: "ec2", Actions: []*pb.Action{
		{Name: "RunInstances", Guards: []*pb.ActionGuard{{Names: []string{"sysadmin", "manager"}}}},
	}})
	before := inUse()
	for i := range count {
		req := &pb.CreateProjectRequest{Path: fmt.Sprintf("/project/p%d", i), Manager: person(i)}
		for m := 1; m < members; m++ {
			req.Members = append(req.Members, person(i*7+m*13))
		}
		apply(cluster, project.Create.Name, req)
	}
	used := float64(inUse()-before) / count
	view := machine.View(command.Caller{})
	defer view.Close()
	i := 0
	for b.Loop() {
		one := project.PersonIn(view, path.Path(person(i)), path.Path(fmt.Sprintf("/project/p%d", i%count)), 1)
		if !one.Enters() || !one.May(view, "ec2/RunInstances", "") {
			b.Fatal("a manager may not")
		}
		i++
	}
	b.ReportMetric(used, "B/project")
}

func inUse() uint64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}
