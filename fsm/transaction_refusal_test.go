package fsm

import (
	"regexp"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"
)

// TestTransactionsKnowEveryListOfRefusals fails for a new list in a response that partialRefusal ignores.
func TestTransactionsKnowEveryListOfRefusals(t *testing.T) {
	t.Parallel()
	suspect := regexp.MustCompile(`fail|refus|reject|problem|obstacle|error|fault`)
	for request := range stepCalls() {
		d, err := CommandOfStep(&anypb.Any{TypeUrl: string(request)})
		if err != nil {
			continue
		}
		empty, _ := d.DecodeAnswer(nil)
		fields := empty.ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			field := fields.Get(i)
			if !field.IsList() || !suspect.MatchString(string(field.Name())) {
				continue
			}
			response := empty.ProtoReflect().New()
			list := response.Mutable(field).List()
			element := list.NewElement()
			if field.Kind() == protoreflect.StringKind {
				element = protoreflect.ValueOfString("no")
			}
			list.Append(element)
			if partialRefusal(response.Interface()) == nil {
				t.Errorf("a transaction commits despite %s: add it to partialRefusal", field.FullName())
			}
		}
	}
}
