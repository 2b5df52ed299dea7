package ledger

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	pb "acquired/proto/acquired/v1"
)

// A template that names a missing field would panic after the step was applied.
func TestEveryStepHasASentence(t *testing.T) {
	fields := new(pb.Step).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		field, step := fields.Get(i), new(pb.Step)
		if field.Name() == "guard" || field.Name() == "transfer" {
			continue // only "ledger op" sends these, and it prints a table
		}
		message := step.ProtoReflect().Mutable(field).Message()
		message.Set(message.Descriptor().Fields().ByName("id"), protoreflect.ValueOfString("step-1"))
		if got := stepSentence(step, new(pb.StepResult)); !strings.Contains(got, "step-1") {
			t.Errorf("%s: got %q, want a sentence with the id", field.Name(), got)
		}
	}
}
