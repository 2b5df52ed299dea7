package replaytest

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm"
	"acquired/fsm/ledger"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const howToRecord = "record a test of it, as fsm/replaytest/README.md explains"

// successfulCommands returns the commands of all logs that were not refused, by name.
func successfulCommands(t *testing.T) map[string][]*statev1.Command {
	t.Helper()
	commands := make(map[string][]*statev1.Command)
	for _, log := range allLogs(t) {
		for _, e := range log.Entries {
			decoded, err := fsm.DecodeEntry(e.Data)
			if err != nil {
				t.Fatalf("log %s, entry %d: %v", log.Name, e.Index, err)
			}
			for i, c := range decoded.Commands {
				if e.Results[i].Refusal == nil {
					commands[c.Name] = append(commands[c.Name], c)
				}
			}
		}
	}
	return commands
}

func TestEveryCommandSucceedsInALog(t *testing.T) {
	succeeded := successfulCommands(t)
	for _, domain := range fsm.Domains {
		for _, definition := range domain.Commands.Commands {
			if len(succeeded[definition.Name]) == 0 {
				t.Errorf("%s succeeds in no log: %s", definition.Name, howToRecord)
			}
		}
	}
}

func TestEveryLedgerStepSucceedsInALog(t *testing.T) {
	kinds := new(pb.Step).ProtoReflect().Descriptor().Oneofs().ByName("step")
	succeeded := make(map[protoreflect.FieldDescriptor]bool)
	for _, c := range successfulCommands(t)[ledger.Op.Name] {
		var op pb.OpRequest
		if err := proto.Unmarshal(c.Body, &op); err != nil {
			t.Fatal(err)
		}
		for _, step := range op.Steps {
			succeeded[step.ProtoReflect().WhichOneof(kinds)] = true
		}
	}
	for i := range kinds.Fields().Len() {
		kind := kinds.Fields().Get(i)
		if !succeeded[kind] {
			t.Errorf("the ledger step %s succeeds in no log: %s", kind.Name(), howToRecord)
		}
	}
}
