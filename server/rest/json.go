package rest

import (
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"acquired/proto/fault"
)

// maxDepth limits the nesting of a JSON request.
const maxDepth = 100

// omittedIfEmpty names, by response, a field that is only sent if it has a value.
var omittedIfEmpty = map[protoreflect.Name]protoreflect.Name{"CheckResponse": "reason", "CheckManyResponse": "reasons"}

// toJSON encodes a message with the field names of the .proto files, as the command line does. It includes
// empty fields, except those in omittedIfEmpty.
func toJSON(m proto.Message) ([]byte, error) {
	b, err := protojson.MarshalOptions{EmitDefaultValues: true, UseProtoNames: true}.Marshal(m)
	if err != nil {
		return nil, err
	}
	message := m.ProtoReflect()
	name, ok := omittedIfEmpty[message.Descriptor().Name()]
	if !ok || message.Has(message.Descriptor().Fields().ByName(name)) {
		return b, nil
	}
	var fields map[protoreflect.Name]json.RawMessage
	if err := json.Unmarshal(b, &fields); err != nil {
		return nil, err
	}
	delete(fields, name)
	return json.Marshal(fields)
}

// fromJSON decodes a request body, after checking its number of elements and reserving memory for them.
func fromJSON(b []byte, into proto.Message, maxElements int, memory reserver) error {
	n := countElements(b)
	if n > maxElements {
		return fault.Invalid.New("the request has too many objects and list elements: the limit is %d", maxElements)
	}
	if err := memory.ReserveElements(n); err != nil {
		return err
	}
	if err := (protojson.UnmarshalOptions{RecursionLimit: maxDepth}).Unmarshal(b, into); err != nil {
		return fault.Invalid.New("the request body is not a valid %s in JSON: %s; see /v1/openapi.json for its fields", into.ProtoReflect().Descriptor().Name(), protoErrorText(err))
	}
	return nil
}

// protoErrorText returns a protobuf error's message without the "proto:" prefix. The library follows that
// prefix with either an ordinary or a non-breaking space.
func protoErrorText(err error) string {
	text := strings.TrimPrefix(err.Error(), "proto:")
	return strings.TrimLeft(text, " \u00a0")
}

// countElements returns an upper bound on the objects and list elements in a JSON text. It counts the commas
// and opening brackets outside strings.
func countElements(b []byte) (n int) {
	quoted := false
	for i := 0; i < len(b); i++ {
		switch c := b[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ',' || c == '{' || c == '['):
			n++
		}
	}
	return n
}

// fitsInQuery reports whether a query string can carry the message, which requires that no field is a message
// or bytes.
func fitsInQuery(m protoreflect.MessageDescriptor) bool {
	for i := range m.Fields().Len() {
		if f := m.Fields().Get(i); f.Message() != nil || f.Kind() == protoreflect.BytesKind {
			return false
		}
	}
	return true
}

// containsSecret reports whether a message, or one nested in it, has a field marked debug_redact. The list of
// enclosing messages stops the recursion at recursive types.
func containsSecret(m protoreflect.MessageDescriptor, enclosing []protoreflect.FullName) bool {
	if slices.Contains(enclosing, m.FullName()) {
		return false
	}
	enclosing = append(enclosing, m.FullName())
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		options, _ := f.Options().(*descriptorpb.FieldOptions)
		if options.GetDebugRedact() || (f.Message() != nil && containsSecret(f.Message(), enclosing)) {
			return true
		}
	}
	return false
}

// fromQuery decodes a query string into m, whose type must satisfy fitsInQuery.
func fromQuery(rawQuery string, m protoreflect.Message) error {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return fault.Invalid.New("the query string is malformed: %v", err)
	}
	valueCounts := make(map[protoreflect.FieldDescriptor]int) // by field, because each has a proto name and a JSON name
	for name, values := range query {
		f := m.Descriptor().Fields().ByTextName(name)
		if f == nil {
			f = m.Descriptor().Fields().ByJSONName(name)
		}
		valueCounts[f] += len(values)
		switch {
		case f == nil:
			return fault.Invalid.New("%s has no parameter %.60q", m.Descriptor().Name(), name)
		case !f.IsList() && valueCounts[f] > 1:
			return fault.Invalid.New("parameter %s is given %d times", name, valueCounts[f])
		}
		for _, text := range values {
			value, err := parseParameter(f, text)
			switch {
			case err != nil:
				return fault.Invalid.New("invalid parameter %s=%.60q: %v", name, text, err)
			case f.IsList():
				m.Mutable(f).List().Append(value)
			default:
				m.Set(f, value)
			}
		}
	}
	return nil
}

// parseParameter converts the text of a query parameter to the field's type.
func parseParameter(f protoreflect.FieldDescriptor, text string) (v protoreflect.Value, err error) {
	var signed int64
	var unsigned uint64
	switch f.Kind() {
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(text), nil
	case protoreflect.BoolKind:
		if text != "true" && text != "false" {
			return v, fault.Invalid.New("the value must be true or false")
		}
		return protoreflect.ValueOfBool(text == "true"), nil
	case protoreflect.EnumKind:
		enumValue := f.Enum().Values().ByName(protoreflect.Name(text))
		if enumValue == nil {
			return v, fault.Invalid.New("the value is not a valid %s", f.Enum().Name())
		}
		return protoreflect.ValueOfEnum(enumValue.Number()), nil
	case protoreflect.Int32Kind:
		signed, err = strconv.ParseInt(text, 10, 32)
		v = protoreflect.ValueOfInt32(int32(signed))
	case protoreflect.Int64Kind:
		signed, err = strconv.ParseInt(text, 10, 64)
		v = protoreflect.ValueOfInt64(signed)
	case protoreflect.Uint32Kind:
		unsigned, err = strconv.ParseUint(text, 10, 32)
		v = protoreflect.ValueOfUint32(uint32(unsigned))
	case protoreflect.Uint64Kind:
		unsigned, err = strconv.ParseUint(text, 10, 64)
		v = protoreflect.ValueOfUint64(unsigned)
	default:
		return v, fault.Invalid.New("this field cannot be a query parameter: send the request as JSON")
	}
	if err != nil {
		return v, fault.Invalid.New("the value must be an integer within the field's range")
	}
	return v, nil
}
