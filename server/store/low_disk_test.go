package store

import (
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func TestDiskIsLow(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct {
		size, free, configured uint64
		wasLow, want           bool
	}{
		{size: 100_000, free: 1024},
		{size: 100_000, free: 1023, want: true},
		{size: 100_000, free: 1100, wasLow: true, want: true},
		{size: 100_000, free: 1127, wasLow: true},
		{size: 1000, free: 250},
		{size: 1000, free: 249, want: true},
		{size: 200, free: 127, want: true},
		{size: 200, free: 11, configured: 10},
		{size: 0, free: 0},
	} {
		d := disk{size: test.size * mib, free: test.free * mib}
		if got := d.isLow(test.configured*mib, test.wasLow); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}

func TestOnlyVotersStopWrites(t *testing.T) {
	members := raft.Configuration{Servers: []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "standby", Suffrage: raft.Nonvoter}}}
	if got := votersAmong([]string{"standby", "removed", "b"}, members); !slices.Equal(got, []string{"b"}) {
		t.Errorf("got %q, want only b", got)
	}
}

// TestEssentialCommands goes through all commands. Those that take something away must be essential,
// and those that add something must not.
func TestEssentialCommands(t *testing.T) {
	takesAway := strings.Fields("remove revoke end drop cancel release destroy discard abandon empty withdraw deny disable leave stop unlink unplace")
	adds := strings.Fields("create add submit open place import make grant begin share transfer issue take")
	exceptions := []string{"project.take_role", "identity.take_code", "cluster.begin_drill"} // they take a role away, spend a code, and pause work
	machine := fsm.New(kv.NewMemory())
	for _, domain := range fsm.Domains {
		for _, d := range domain.Commands.Commands {
			_, verb, _ := strings.Cut(d.Name, ".")
			verb, _, _ = strings.Cut(verb, "_")
			essential := isEssential(machine, &statev1.Command{Name: d.Name})
			switch {
			case essential && d.Essential == nil:
				t.Errorf("%s is served on a low disk without being declared essential", d.Name)
			case !essential && slices.Contains(takesAway, verb):
				t.Errorf("%s takes something away: wrap it in command.Essential", d.Name)
			case essential && slices.Contains(adds, verb) && !slices.Contains(exceptions, d.Name):
				t.Errorf("%s adds data, so it must not be essential", d.Name)
			}
		}
	}
}

func TestEssentialRequests(t *testing.T) {
	remove, create := &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{}}}, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{}}}
	trash, mkdir := &pb.FileStep{Step: &pb.FileStep_Remove{Remove: "a"}}, &pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: "a"}}
	release, hold := &pb.Step{Step: &pb.Step_Release{Release: &pb.ReleaseHold{}}}, &pb.Step{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{}}}
	machine := fsm.New(kv.NewMemory())
	for name, test := range map[string]struct{ essential, mixed proto.Message }{
		"acl.change":         {&pb.ChangeRequest{Changes: []*pb.Change{remove}}, &pb.ChangeRequest{Changes: []*pb.Change{remove, create}}},
		"drive.op":           {&pb.DriveOpRequest{Steps: []*pb.FileStep{trash}}, &pb.DriveOpRequest{Steps: []*pb.FileStep{trash, mkdir}}},
		"ledger.op":          {&pb.OpRequest{Steps: []*pb.Step{release}}, &pb.OpRequest{Steps: []*pb.Step{release, hold}}},
		"bucket.record_loan": {&statev1.RecordLoanRequest{}, &statev1.RecordLoanRequest{Operations: []string{"Read", "Write"}}},
	} {
		if !isEssential(machine, SystemCommand(name, test.essential)) {
			t.Errorf("%s %v is refused", name, test.essential)
		}
		if isEssential(machine, SystemCommand(name, test.mixed)) {
			t.Errorf("%s %v is served", name, test.mixed)
		}
	}
}
