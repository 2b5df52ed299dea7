package fsm

import (
	"regexp"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/core/command"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

var (
	refusalName      = regexp.MustCompile(`fail|refus|reject|denied|problem|obstacle|error|(^|_)fault`)
	continuationName = regexp.MustCompile(`cursor|next|more|contin|resum|remain|page|unfinished|incomplete|truncated`)
)

// TestTransactionsKnowEveryPartialResponse fails for a new field of a response that command.OutcomeOf ignores.
func TestTransactionsKnowEveryPartialResponse(t *testing.T) {
	t.Parallel()
	const continuedByCluster = "acquired.v1.CorrectPriceResponse.continues"
	for request := range stepCalls() {
		d, err := CommandOfStep(&anypb.Any{TypeUrl: string(request)})
		if err != nil {
			continue
		}
		empty, _ := d.DecodeAnswer(nil)
		fields := empty.ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			field := fields.Get(i)
			refuses := refusalName.MatchString(string(field.Name())) || hasStateAndReason(field)
			continues := continuationName.MatchString(string(field.Name())) && field.FullName() != continuedByCluster
			response := empty.ProtoReflect().New()
			setToRefused(response, field)
			answer, _ := anypb.New(response.Interface())
			for _, res := range []proto.Message{response.Interface(), &pb.ApproveRequestResponse{Answer: answer}} {
				got := command.OutcomeOf(system.Format, res)
				if (got.Refusal != nil) != refuses || got.Unfinished != continues {
					t.Errorf("%s in %T: got %+v, want a refusal: %t, unfinished: %t", field.FullName(), res, got, refuses, continues)
				}
			}
		}
	}
}

func hasStateAndReason(field protoreflect.FieldDescriptor) bool {
	element := field.Message()
	return field.IsList() && element != nil && element.Fields().ByName("state") != nil && element.Fields().ByName("reason") != nil
}

// setToRefused gives a field a value. A list gets one element, and a text or a state is "refused".
func setToRefused(message protoreflect.Message, field protoreflect.FieldDescriptor) {
	value := message.NewField(field)
	if field.IsList() {
		value = value.List().NewElement()
	}
	switch {
	case field.Kind() == protoreflect.StringKind:
		value = protoreflect.ValueOfString("refused")
	case field.Kind() == protoreflect.BoolKind:
		value = protoreflect.ValueOfBool(true)
	case hasStateAndReason(field):
		setToRefused(value.Message(), field.Message().Fields().ByName("state"))
	}
	if field.IsList() {
		message.Mutable(field).List().Append(value)
		return
	}
	message.Set(field, value)
}
