package system

import (
	_ "embed"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file tells which format introduced each command and protobuf field. During a rolling upgrade, it keeps
// requests from using anything that the older nodes cannot decode.

// releasedTable lists the commands, calls, fields and enum values of the released formats, one
// per line after the first format that has it. TestReleasedTable in jepsen/released generates
// it from the source of those releases.
//
//go:embed released.txt
var releasedTable string

var releasedIn = func() map[string]uint32 {
	// A map that grows allocates twice as much, and every run of the program pays for this one.
	formats := make(map[string]uint32, strings.Count(releasedTable, "\n"))
	for line := range strings.Lines(releasedTable) {
		number, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		format, err := strconv.ParseUint(number, 10, 32)
		if err != nil {
			panic("released.txt: " + err.Error())
		}
		formats[name] = uint32(format)
	}
	return formats
}()

// FormatOf returns the first format that has a command ("ledger.transfer"), a call that is forwarded
// ("/acquired.v1.Ledger/Transfer"), or a field or enum value of their requests, by its full
// name. Anything that no release has belongs to Format, so new fields need no annotation.
func FormatOf(name string) uint32 {
	if format, ok := releasedIn[name]; ok {
		return format
	}
	return Format
}

// NewerField returns the full name of a field or enum value that is set in m and that the format
// does not have, or "" if there is none. It does not look inside bytes, or inside an Any.
func NewerField(m proto.Message, format uint32) (name string) {
	if format >= Format {
		return ""
	}
	visitFields(m.ProtoReflect(), func(parent protoreflect.Message, field protoreflect.FieldDescriptor) {
		if name == "" {
			name = newerIn(parent, field, format)
		}
	})
	return name
}

func newerIn(parent protoreflect.Message, field protoreflect.FieldDescriptor, format uint32) string {
	if name := string(field.FullName()); FormatOf(name) > format {
		return name
	}
	element, values := elements(parent, field)
	if element.Enum() == nil {
		return ""
	}
	for _, value := range values {
		if v := element.Enum().Values().ByNumber(value.Enum()); v != nil && FormatOf(string(v.FullName())) > format {
			return string(v.FullName())
		}
	}
	return ""
}

// KnownSize returns the encoded size of m without the fields that are newer than the format.
func KnownSize(m proto.Message, format uint32) int {
	if format >= Format {
		return proto.Size(m)
	}
	known := proto.Clone(m)
	visitFields(known.ProtoReflect(), func(parent protoreflect.Message, field protoreflect.FieldDescriptor) {
		if FormatOf(string(field.FullName())) > format {
			parent.Clear(field)
		}
	})
	return proto.Size(known)
}

// visitFields calls visit for every field that is set in m or in a message inside it. visit may
// clear the field.
func visitFields(m protoreflect.Message, visit func(protoreflect.Message, protoreflect.FieldDescriptor)) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		if m.Has(field) {
			visit(m, field)
		}
		if field.Message() == nil || !m.Has(field) {
			continue
		}
		if element, values := elements(m, field); element.Message() != nil {
			for _, value := range values {
				visitFields(value.Message(), visit)
			}
		}
	}
}

// elements returns the values of a list, a map or a single field, and their type.
func elements(m protoreflect.Message, field protoreflect.FieldDescriptor) (protoreflect.FieldDescriptor, []protoreflect.Value) {
	var values []protoreflect.Value
	switch value := m.Get(field); {
	case field.IsMap():
		value.Map().Range(func(_ protoreflect.MapKey, v protoreflect.Value) bool {
			values = append(values, v)
			return true
		})
		return field.MapValue(), values
	case field.IsList():
		for i := range value.List().Len() {
			values = append(values, value.List().Get(i))
		}
	default:
		values = append(values, value)
	}
	return field, values
}
