package usage

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/command"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
	pb "acquired/proto/acquired/v1"
)

// dueChangesFormat is the first format in which corrections report how they change what is due.
const dueChangesFormat = 6

// A command needs no code of its own for that: the field in its response is enough.
func init() {
	for _, d := range schema.Commands.Commands {
		reportDueChanges(d)
	}
}

func reportDueChanges(d *command.Definition) {
	run := d.Run
	d.Run = func(tx *command.Tx, req proto.Message) (proto.Message, error) {
		mark := tx.Changes()
		res, err := run(tx, req)
		_, isCorrection := res.(interface{ GetDueChanges() *pb.DueChanges })
		if err != nil || !isCorrection || tx.Format < dueChangesFormat {
			return res, err
		}
		changes := settle.DueChangesSince(tx, mark)
		if len(changes.Bills) > 0 || changes.Incomplete {
			message := res.ProtoReflect()
			message.Set(message.Descriptor().Fields().ByName("due_changes"), protoreflect.ValueOfMessage(changes.ProtoReflect()))
		}
		return res, nil
	}
}
