package personal

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// Record collects the fields of an exported record. Its methods leave out empty values. A name may repeat.
type Record struct{ Fields []*pb.PersonalField }

// Text adds a field for each value.
func (r *Record) Text(name string, values ...string) *Record {
	for _, value := range values {
		if value != "" {
			r.Fields = append(r.Fields, &pb.PersonalField{Name: name, Value: strings.ToValidUTF8(value, "\uFFFD")})
		}
	}
	return r
}

// Path adds a path.
func (r *Record) Path(name string, p path.Path) *Record { return r.Text(name, string(p)) }

// Time adds a log time.
func (r *Record) Time(name string, nanos int64) *Record {
	if nanos == 0 {
		return r
	}
	return r.Text(name, calendar.Format(nanos))
}

// Number adds a number.
func (r *Record) Number(name string, n uint64) *Record {
	if n == 0 {
		return r
	}
	return r.Text(name, strconv.FormatUint(n, 10))
}

// Message adds the fields of a message, except for bytes and maps. Nested ones have names like "spec.queue".
func (r *Record) Message(m proto.Message) *Record {
	r.addMessage("", m.ProtoReflect())
	return r
}

func (r *Record) addMessage(prefix string, m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		name := prefix + string(field.Name())
		switch {
		case !m.Has(field), field.IsMap(), field.Kind() == protoreflect.BytesKind:
		case field.IsList():
			list := m.Get(field).List()
			for j := range list.Len() {
				r.addValue(name, field, list.Get(j))
			}
		default:
			r.addValue(name, field, m.Get(field))
		}
	}
}

func (r *Record) addValue(name string, field protoreflect.FieldDescriptor, v protoreflect.Value) {
	timeName, isTime := strings.CutSuffix(name, "_unix_nanos")
	switch {
	case field.Message() != nil:
		r.addMessage(name+".", v.Message())
	case isTime && field.Kind() == protoreflect.Int64Kind:
		r.Time(timeName, v.Int())
	case field.Enum() != nil && field.Enum().Values().ByNumber(v.Enum()) != nil:
		r.Text(name, string(field.Enum().Values().ByNumber(v.Enum()).Name()))
	default:
		r.Text(name, v.String())
	}
}
