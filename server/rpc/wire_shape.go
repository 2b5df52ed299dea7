package rpc

import (
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file precomputes, for each message type, which fields make the decoder allocate. An "element" is one unit of
// allocation: a nested message, a list item or a map entry.

// A shape lists the fields of a message type that produce elements when they are decoded. Only proto3 fields are
// supported, so a proto2 group is not counted.
type shape struct {
	// low is indexed by field number, up to maxLow. high holds the fields with larger numbers.
	low  []*field
	high map[protowire.Number]*field
}

// maxLow is the highest number of a field that is found without a map.
const maxLow = 63

// field returns the field with the given number, or nil if that field is unknown or produces no elements.
func (s *shape) field(number protowire.Number) *field {
	if int(number) < len(s.low) {
		return s.low[number]
	}
	return s.high[number] // the map is nil for most types
}

func (s *shape) add(number protowire.Number, f *field) {
	if number > maxLow {
		if s.high == nil {
			s.high = make(map[protowire.Number]*field)
		}
		s.high[number] = f
		return
	}
	for len(s.low) <= int(number) {
		s.low = append(s.low, nil)
	}
	s.low[number] = f
}

// makes reports whether any field of the message type can produce elements.
func (s *shape) makes() bool { return len(s.low)+len(s.high) > 0 }

// A field describes how to count the elements of one protobuf field.
type field struct {
	// each is the number of elements that one length-delimited occurrence produces, unless the field is a list of
	// numbers.
	each int
	// message is the shape of the field's message or map entry, or nil for other fields.
	message *shape
	// numbers is set for a list of numbers, which may be packed. unpacked is then the wire type of a single number,
	// and size is its length in bytes, or 0 for a varint. For other fields, unpacked is -1, which matches no wire
	// type.
	numbers  bool
	unpacked protowire.Type
	size     int
}

// elements returns the number of elements in one length-delimited occurrence of the field. It does not include the
// contents of a nested message.
func (f *field) elements(content []byte) int {
	switch {
	case !f.numbers:
		return f.each
	case f.size > 0:
		return len(content) / f.size
	}
	n := 0
	for _, b := range content {
		if b < 0x80 { // the last byte of a varint
			n++
		}
	}
	return n
}

var shapes = struct {
	sync.RWMutex
	known map[protoreflect.MessageDescriptor]*shape
}{known: make(map[protoreflect.MessageDescriptor]*shape)}

func shapeOf(messageType protoreflect.MessageDescriptor) *shape {
	shapes.RLock()
	s, ok := shapes.known[messageType]
	shapes.RUnlock()
	if ok {
		return s
	}
	shapes.Lock()
	defer shapes.Unlock()
	return describe(messageType)
}

// describe builds and caches the shapes of a message type and of the types in its fields. It caches each shape
// before filling it in, because a type may contain itself. The caller must hold the lock on shapes.
func describe(messageType protoreflect.MessageDescriptor) *shape {
	if s, ok := shapes.known[messageType]; ok {
		return s
	}
	s := &shape{}
	shapes.known[messageType] = s
	for i := range messageType.Fields().Len() {
		d := messageType.Fields().Get(i)
		if f := fieldOf(d); f != nil {
			s.add(d.Number(), f)
		}
	}
	return s
}

// fieldOf returns how to count a field, or nil if the field produces no elements.
func fieldOf(d protoreflect.FieldDescriptor) *field {
	f := &field{unpacked: -1}
	switch {
	case d.IsMap():
		// The decoder allocates a message value even for an entry that omits it, so the value is counted with the
		// entry.
		f.each, f.message = 1, describe(d.Message())
		if d.MapValue().Message() != nil {
			f.each = 2
		}
	case d.Kind() == protoreflect.MessageKind:
		f.message = describe(d.Message())
		// The value of a map entry has already been counted with the entry.
		if !d.ContainingMessage().IsMapEntry() {
			f.each = 1
		}
	case !d.IsList():
		return nil
	case d.Kind() == protoreflect.StringKind, d.Kind() == protoreflect.BytesKind:
		f.each = 1
	default:
		f.numbers = true
		f.unpacked, f.size = wireTypeOf(d.Kind())
	}
	return f
}

// wireTypeOf returns the wire type of a numeric kind, and its fixed size in bytes, or 0 for a varint.
func wireTypeOf(kind protoreflect.Kind) (protowire.Type, int) {
	switch kind {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type, 4
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type, 8
	}
	return protowire.VarintType, 0
}
