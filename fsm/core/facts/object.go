package facts

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/core/calendar"
)

// Object is something that people configure, such as a plan or a quota. Its methods add fields, and
// return the object. A field whose value is zero is left out.
type Object struct {
	Node       Node
	Kind, Name string
	// For is set by Set.AddFor.
	For      *Node
	Fields   []Field
	Related  []Node
	Audience Audience
	// Predecessor is set by Replaces.
	Predecessor *Object
}

// Field is a named value.
type Field struct{ Name, Value string }

// Replaces returns an empty object, in which the caller describes the previous version of o. The audit log compares
// a new version with that object, so that it can show the old values.
func (o *Object) Replaces() *Object {
	o.Predecessor = new(Object)
	return o.Predecessor
}

// SeenBy sets the audience.
func (o *Object) SeenBy(audience Audience) *Object {
	o.Audience = audience
	return o
}

// Names relates the object to another node, so that an audit search for that node finds the object's changes.
func (o *Object) Names(other Node) *Object {
	o.Related = append(o.Related, other)
	return o
}

// Text adds a field.
func (o *Object) Text(name, value string) *Object {
	if value != "" {
		o.Fields = append(o.Fields, Field{name, strings.ToValidUTF8(value, "?")})
	}
	return o
}

// List adds several values as one field.
func (o *Object) List(name string, values []string) *Object {
	return o.Text(name, strings.Join(values, ", "))
}

// Flag adds a field with the value "yes".
func (o *Object) Flag(name string, set bool) *Object {
	if !set {
		return o
	}
	return o.Text(name, "yes")
}

// Number adds a number.
func (o *Object) Number(name string, n uint64) *Object {
	if n == 0 {
		return o
	}
	return o.Text(name, strconv.FormatUint(n, 10))
}

// Time adds a log time.
func (o *Object) Time(name string, nanos int64) *Object {
	if nanos == 0 {
		return o
	}
	return o.Text(name, calendar.Format(nanos))
}

// Seconds adds a duration that is given in nanoseconds.
func (o *Object) Seconds(name string, nanos int64) *Object {
	return o.Number(name+"_seconds", uint64(nanos/calendar.Second))
}

// Fingerprint adds the SHA-256 of a long public value, such as a certificate. Never pass it a secret.
func (o *Object) Fingerprint(name string, value []byte) *Object {
	if len(value) == 0 {
		return o
	}
	return o.Text(name, fmt.Sprintf("sha256:%x", sha256.Sum256(value)))
}

// Message adds the fields of an API message under their own names. It leaves out secrets, byte fields, and the
// fields named in except.
func (o *Object) Message(m proto.Message, except ...string) *Object {
	o.addMessage("", m.ProtoReflect(), except)
	return o
}

func (o *Object) addMessage(prefix string, m protoreflect.Message, except []string) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		name := prefix + string(field.Name())
		if !m.Has(field) || isSecret(field) || slices.Contains(except, name) {
			continue
		}
		values := []protoreflect.Value{m.Get(field)}
		if field.IsList() {
			values = elements(values[0].List())
		}
		if field.Message() == nil {
			o.addScalars(name, values)
			continue
		}
		for n, value := range values {
			if field.IsList() {
				o.addMessage(name+"."+strconv.Itoa(n+1)+".", value.Message(), except)
			} else {
				o.addMessage(name+".", value.Message(), except)
			}
		}
	}
}

func (o *Object) addScalars(name string, values []protoreflect.Value) {
	name, isTime := strings.CutSuffix(name, "_unix_nanos")
	var texts []string
	for _, value := range values {
		switch {
		case isTime:
			texts = append(texts, calendar.Format(value.Int()))
		case value.Interface() == true:
			texts = append(texts, "yes")
		case value.Interface() == false:
			texts = append(texts, "no")
		default:
			texts = append(texts, value.String())
		}
	}
	o.List(name, texts)
}

func elements(list protoreflect.List) (all []protoreflect.Value) {
	for i := range list.Len() {
		all = append(all, list.Get(i))
	}
	return all
}

func isSecret(field protoreflect.FieldDescriptor) bool {
	options, ok := field.Options().(interface{ GetDebugRedact() bool })
	return field.Kind() == protoreflect.BytesKind || ok && options.GetDebugRedact()
}
