package cli

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// inWholeSeconds returns a copy of a message whose times have no fractions of a second.
func inWholeSeconds(m protoreflect.Message) protoreflect.Message {
	copied := proto.Clone(m.Interface()).ProtoReflect()
	truncateTimes(copied)
	return copied
}

func truncateTimes(m protoreflect.Message) {
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.IsMap():
		case field.Message() != nil && field.IsList():
			for i := range value.List().Len() {
				truncateTimes(value.List().Get(i).Message())
			}
		case field.Message() != nil:
			truncateTimes(value.Message())
		case !field.IsList() && strings.HasSuffix("_"+string(field.Name()), nanosSuffix):
			nanos := value.Int()
			m.Set(field, protoreflect.ValueOfInt64(nanos-nanos%int64(time.Second)))
		}
		return true
	})
}
