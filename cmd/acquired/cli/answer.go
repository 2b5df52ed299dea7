package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
)

// An Answer prints an answer of the API. Its JSON has all fields in the order of the
// .proto, without optional ones that are not set and empty ones with the option
// unless_empty. Times are in RFC 3339: expires_unix_nanos is printed as "expires", and
// unix_nanos as "time". A list of pairs of a key and a value is an object, and a message
// within another that is only a list is that list.
type Answer struct {
	protoreflect.Message
	// Shows lists the fields in the table. "from=debit" gives the field debit the heading
	// "from", and balance.available is a field of the field balance. Empty shows all
	// fields that are not messages. If the first field of the message is a list, the
	// table has a line for each element, and Shows lists fields of the elements.
	Shows string
	// JSON lists the fields that the elements of that list have in JSON. Empty is all.
	JSON string
	// Print prints another table than Shows describes; nil does not.
	Print func(w io.Writer, answer proto.Message)

	// only has the fields that this element of a list has in JSON; none is all.
	only []string
}

// Answers gives messages as parts of an answer.
func Answers[M proto.Message](all []M) []Answer {
	return Described(all, func(m M) Answer { return Answer{Message: m.ProtoReflect()} })
}

const (
	nanosSuffix   = "_unix_nanos"
	secondsSuffix = "_unix"
)

// isTime says whether a field is an instant.
func isTime(field protoreflect.FieldDescriptor) bool {
	name := "_" + string(field.Name())
	return strings.HasSuffix(name, nanosSuffix) || strings.HasSuffix(name, secondsSuffix)
}

func printedName(field protoreflect.FieldDescriptor) string {
	name := string(field.Name())
	if name == nanosSuffix[1:] {
		return "time"
	}
	return strings.TrimSuffix(strings.TrimSuffix(name, nanosSuffix), secondsSuffix)
}

// fields gives the fields that JSON has.
func (a Answer) fields() (all []protoreflect.FieldDescriptor) {
	for i := range a.Descriptor().Fields().Len() {
		all = append(all, a.Descriptor().Fields().Get(i))
	}
	if len(a.only) > 0 {
		all = Described(a.only, func(name string) protoreflect.FieldDescriptor { return fieldOf(a, name) })
	}
	return all
}

// printedValue gives a value, or an element of a list, as JSON has it.
func printedValue(field protoreflect.FieldDescriptor, value protoreflect.Value) any {
	switch {
	case field.Message() != nil:
		within := Answer{Message: unpacked(value.Message())}
		if parts := field.Message().Fields(); parts.Len() == 1 && parts.Get(0).IsList() {
			return within.list(parts.Get(0))
		}
		return within
	case !isTime(field):
		return value.Interface()
	case strings.HasSuffix(string(field.Name()), secondsSuffix):
		return FormatUnix(value.Int())
	}
	return FormatNanos(value.Int())
}

// unpacked gives the message in an Any, if this release knows it.
func unpacked(m protoreflect.Message) protoreflect.Message {
	if packed, ok := m.Interface().(*anypb.Any); ok {
		if inner, err := packed.UnmarshalNew(); err == nil {
			return inner.ProtoReflect()
		}
	}
	return m
}

// MarshalJSON keeps the order of the fields.
func (a Answer) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	separator := ""
	b.WriteByte('{')
	for _, field := range a.fields() {
		if !a.Has(field) && (field.HasPresence() || proto.GetExtension(field.Options(), pb.E_UnlessEmpty).(bool)) {
			continue
		}
		b.WriteString(separator + `"` + printedName(field) + `":`)
		separator = ","
		var value any
		switch {
		case isPairs(field):
			value = a.pairs(field)
		case field.IsList():
			value = a.list(field)
		default:
			value = printedValue(field, a.Get(field))
		}
		if err := encoder.Encode(value); err != nil {
			return nil, err
		}
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

func (a Answer) list(field protoreflect.FieldDescriptor) []any {
	list := a.Get(field).List()
	elements := make([]any, list.Len())
	for i := range elements {
		elements[i] = a.element(field, list.Get(i))
	}
	return elements
}

func (a Answer) element(field protoreflect.FieldDescriptor, value protoreflect.Value) any {
	printed := printedValue(field, value)
	if e, ok := printed.(Answer); ok && field.Index() == 0 {
		e.only = strings.Fields(a.JSON)
		return e
	}
	return printed
}

func isPairs(field protoreflect.FieldDescriptor) bool {
	if !field.IsList() || field.Message() == nil {
		return false
	}
	parts := field.Message().Fields()
	return parts.Len() == 2 && parts.Get(0).Name() == "key" && parts.Get(1).Name() == "value"
}

func (a Answer) pairs(field protoreflect.FieldDescriptor) map[string]any {
	parts, object := field.Message().Fields(), make(map[string]any)
	for _, pair := range a.list(field) {
		object[pair.(Answer).Get(parts.Get(0)).String()] = printedValue(parts.Get(1), pair.(Answer).Get(parts.Get(1)))
	}
	return object
}

// Table prints the fields that a Shows, or a line for each element of the list.
func (a Answer) Table(w io.Writer) {
	if a.Print != nil {
		a.Print(w, a.Interface())
		return
	}
	fields := a.Descriptor().Fields()
	if fields.Len() == 0 || !fields.Get(0).IsList() {
		for _, c := range columns(a.Descriptor(), a.Shows) {
			Row(w, c.heading, c.cell(a))
		}
		return
	}
	if fields.Get(0).Message() == nil {
		for _, element := range a.list(fields.Get(0)) {
			Row(w, cell(element))
		}
		return
	}
	all := columns(fields.Get(0).Message(), a.Shows)
	Row(w, Described(all, func(c column) string { return strings.ToUpper(c.heading) })...)
	for _, element := range a.list(fields.Get(0)) {
		Row(w, Described(all, func(c column) string { return c.cell(element.(Answer)) })...)
	}
	if cursor := fields.ByName("cursor"); cursor != nil {
		RowCursor(w, a.Get(cursor).String())
	}
}

// A column is a field in a table.
type column struct {
	heading string
	// within are the fields that lead to the field.
	within []protoreflect.FieldDescriptor
	field  protoreflect.FieldDescriptor
}

func columns(of protoreflect.MessageDescriptor, shows string) []column {
	if shows == "" {
		for i := range of.Fields().Len() {
			if field := of.Fields().Get(i); field.Message() == nil {
				shows += string(field.Name()) + " "
			}
		}
	}
	return Described(strings.Fields(shows), func(shown string) column {
		heading, name, ok := strings.Cut(shown, "=")
		if !ok {
			name = heading
		}
		var c column
		message := of
		for part := range strings.SplitSeq(name, ".") {
			if c.field != nil {
				c.within, message = append(c.within, c.field), c.field.Message()
			}
			c.field = message.Fields().ByName(protoreflect.Name(part))
		}
		if !ok {
			heading = printedName(c.field)
		}
		c.heading = strings.ReplaceAll(heading, "_", " ")
		return c
	})
}

func (c column) cell(of Answer) string {
	for _, field := range c.within {
		of.Message = of.Get(field).Message()
	}
	if !c.field.IsList() {
		return fieldCell(c.field, of.Get(c.field))
	}
	return OrDash(strings.Join(Described(of.list(c.field), cell), " "))
}

// fieldCell returns a value as tables and sentences show it.
func fieldCell(field protoreflect.FieldDescriptor, value protoreflect.Value) string {
	text := cell(printedValue(field, value))
	if isTime(field) {
		return TruncateTime(text)
	}
	return text
}

func cell(value any) string {
	if fact, ok := value.(bool); ok {
		return YesNo(fact)
	}
	return OrDash(Printable(fmt.Sprint(value)))
}
