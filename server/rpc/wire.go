package rpc

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file estimates how much memory a protobuf message needs, before it is decoded. An empty nested message
// takes two bytes on the wire and hundreds in memory, so limiting the encoded length is not enough. The code
// therefore counts "elements": nested messages, list items and map entries.

// Exceeds reports whether decoding b would produce more than limit elements. It does not scan input of at most
// limit bytes, because every element takes at least one byte.
func Exceeds(messageType protoreflect.MessageDescriptor, b []byte, limit int) bool {
	return len(b) > limit && Elements(messageType, b, limit) > limit
}

// Elements counts the elements that decoding b as the given message type would produce, not including the top-level
// message. A message field that occurs twice counts twice, although the decoder merges the two. b may be arbitrary
// bytes. Counting stops once the limit is exceeded, or at the first bytes that no decoder would accept.
func Elements(messageType protoreflect.MessageDescriptor, b []byte, limit int) int {
	c := counter{left: limit}
	c.message(shapeOf(messageType), b, 0)
	return limit - c.left
}

// A counter tracks how many more elements the limit allows. left is negative once the limit is exceeded.
type counter struct{ left int }

// message subtracts the elements in an encoded message. It returns false if counting should stop.
func (c *counter) message(s *shape, b []byte, depth int) bool {
	if depth > protowire.DefaultRecursionLimit {
		return false // the decoder refuses it
	}
	for len(b) > 0 {
		number, kind, value, rest, ok := next(b)
		if !ok {
			return false
		}
		if f := s.field(number); f != nil && !c.field(f, kind, value, depth) {
			return false
		}
		b = rest
	}
	return true
}

// next splits b into its first field and the remaining bytes. For a length-delimited field, value excludes the
// length prefix.
func next(b []byte) (number protowire.Number, kind protowire.Type, value, rest []byte, ok bool) {
	// Fast path for the most common case: a length-delimited field whose tag and length each fit in one byte. The
	// tag's low 3 bits are the wire type, and its other bits are the field number, which must be at least 1.
	if len(b) > 1 && b[0] >= 1<<3 && b[0] < 0x80 && protowire.Type(b[0]&7) == protowire.BytesType && b[1] < 0x80 && len(b)-2 >= int(b[1]) {
		end := 2 + int(b[1])
		return protowire.Number(b[0] >> 3), protowire.BytesType, b[2:end], b[end:], true
	}
	number, kind, n := protowire.ConsumeTag(b)
	if n < 0 {
		return 0, 0, nil, nil, false
	}
	b = b[n:]
	if kind == protowire.BytesType {
		value, n = protowire.ConsumeBytes(b)
	} else {
		n = protowire.ConsumeFieldValue(number, kind, b)
	}
	if n < 0 {
		return 0, 0, nil, nil, false
	}
	return number, kind, value, b[n:], true
}

// field subtracts the elements of one occurrence of a field, and returns false if counting should stop. An
// occurrence with an unexpected wire type counts as nothing, because the decoder keeps it as raw bytes.
func (c *counter) field(f *field, kind protowire.Type, value []byte, depth int) bool {
	switch kind {
	case protowire.BytesType:
		c.left -= f.elements(value)
		if c.left < 0 {
			return false
		}
		return f.message == nil || !f.message.makes() || c.message(f.message, value, depth+1)
	case f.unpacked:
		c.left--
	}
	return c.left >= 0
}
