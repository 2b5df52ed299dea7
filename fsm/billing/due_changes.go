package billing

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// init wraps every command of billing. If a command's response has the field due_changes, the wrapper fills it in with
// the command's effect on the amounts that bills have due.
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
		if err != nil || !isCorrection {
			return res, err
		}
		changes := settle.DueChangesSince(tx, mark)
		if changes != nil {
			message := res.ProtoReflect()
			field := message.Descriptor().Fields().ByName("due_changes")
			message.Set(field, protoreflect.ValueOfMessage(changes.ProtoReflect()))
		}
		return res, nil
	}
}
