package kv

import (
	"encoding/binary"
	"errors"

	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
)

// A Layout lists the fields of a record in the order in which they are encoded. The same function both
// encodes and decodes the record:
//
//	func (v *visit) fields(f kv.Fields) kv.Fields {
//		return f.Path(&v.account).Text(&v.id).Int(&v.until)
//	}
//
// The state hash is computed from the encoded records, so their encoding must be the same in every release.
// Add a new field only at the end, after [Fields.End]. A layout may assign to the record only while
// [Fields.Reading] is true, because other goroutines may read a record while it is being encoded.
type Layout[V any] func(*V, Fields) Fields

// Fields encodes or decodes the fields of a record. Each method handles some fields, and returns the Fields for
// the rest. Fields past the end of the input decode as zero.
type Fields struct {
	b    []byte
	mode mode
}

type mode uint8

const (
	writing mode = iota
	// marking is like writing, but puts a type marker before each string: see Row.Values.
	marking
	reading
	damaged
)

var errRecord = errors.New("record is damaged")

// Append appends an encoded record to b.
func Append(b []byte, fields func(Fields) Fields) []byte { return fields(Fields{b, writing}).b }

// Decode decodes the output of Append, and does not retain b. Trailing bytes are an error.
func Decode[V any](b []byte, layout Layout[V]) (V, error) {
	var v V
	err := layout(&v, Fields{b, reading}).finish()
	return v, err
}

// finish returns an error unless the fields that were read are exactly one record.
func (f Fields) finish() error {
	if f.mode == damaged || len(f.b) > 0 {
		return errRecord
	}
	return nil
}

// Reading reports whether the record is being decoded.
func (f Fields) Reading() bool { return f.mode >= reading }

// End reports whether the record ends here. When encoding, it ends if all remaining fields are zero, so that it
// keeps the encoding that it had before those fields were added.
func (f Fields) End(restIsZero bool) bool {
	if f.Reading() {
		return len(f.b) == 0
	}
	return restIsZero
}

// Damaged makes Decode fail.
func (Fields) Damaged() Fields { return Fields{mode: damaged} }

// With applies the layouts of nested values.
func (f Fields) With(parts ...func(Fields) Fields) Fields {
	for _, part := range parts {
		f = part(f)
	}
	return f
}

// Uint encodes or decodes unsigned integers. The methods for the different types share no generic helper,
// because that would make each call from another package allocate.
func (f Fields) Uint(all ...*uint64) Fields {
	for _, x := range all {
		if f.Reading() {
			*x, f = f.readUint()
		} else {
			f.b = AppendUint(f.b, *x)
		}
	}
	return f
}

// Uint32 is Uint for a smaller type.
func (f Fields) Uint32(all ...*uint32) Fields {
	for _, x := range all {
		if f.Reading() {
			n, rest := f.readUint()
			*x, f = uint32(n), rest
		} else {
			f.b = AppendUint(f.b, uint64(*x))
		}
	}
	return f
}

// Uint8 is Uint for a smaller type.
func (f Fields) Uint8(all ...*uint8) Fields {
	for _, x := range all {
		if f.Reading() {
			n, rest := f.readUint()
			*x, f = uint8(n), rest
		} else {
			f.b = AppendUint(f.b, uint64(*x))
		}
	}
	return f
}

// Int encodes or decodes signed integers.
func (f Fields) Int(all ...*int64) Fields {
	for _, x := range all {
		if f.Reading() {
			n, rest := f.readUint()
			*x, f = int64(n>>1^-(n&1)), rest // the lowest bit is the sign, as in binary.Varint
		} else {
			f.b = AppendInt(f.b, *x)
		}
	}
	return f
}

// Int32 is Int for a smaller type.
func (f Fields) Int32(all ...*int32) Fields {
	for _, x := range all {
		n := int64(*x)
		f = f.Int(&n)
		if f.Reading() {
			*x = int32(n)
		}
	}
	return f
}

// Text encodes or decodes strings.
func (f Fields) Text(all ...*string) Fields {
	for _, x := range all {
		if f.Reading() {
			field, rest := f.readBytes()
			*x, f = string(field), rest
		} else {
			f.b = AppendString(f.withMarker(TextValue), *x)
		}
	}
	return f
}

// Path encodes or decodes paths.
func (f Fields) Path(all ...*path.Path) Fields {
	for _, p := range all {
		if f.Reading() {
			f = f.Text((*string)(p))
		} else {
			f.b = AppendString(f.withMarker(PathValue), *p)
		}
	}
	return f
}

// Amount encodes or decodes amounts.
func (f Fields) Amount(all ...*money.Amount) Fields {
	for _, a := range all {
		if f.Reading() {
			a.Lo, f = f.readUint()
			a.Hi, f = f.readUint()
		} else {
			f.b = AppendUint(AppendUint(f.b, a.Lo), a.Hi)
		}
	}
	return f
}

// Bool encodes or decodes a boolean.
func (f Fields) Bool(x *bool) Fields {
	if !f.Reading() {
		return Fields{AppendBool(f.b, *x), f.mode}
	}
	n, f := f.readUint()
	*x = n == 1
	if n > 1 {
		return f.Damaged()
	}
	return f
}

// Bytes encodes or decodes a byte slice. An empty slice decodes as nil.
func (f Fields) Bytes(x *[]byte) Fields {
	if !f.Reading() {
		return Fields{AppendString(f.withMarker(BytesValue), *x), f.mode}
	}
	field, f := f.readBytes()
	*x = append([]byte(nil), field...)
	return f
}

// Array encodes or decodes bytes of a fixed length, such as a hash.
func (f Fields) Array(x []byte) Fields {
	if !f.Reading() {
		return Fields{AppendString(f.withMarker(BytesValue), x), f.mode}
	}
	field, f := f.readBytes()
	copy(x, field)
	return f
}

// List encodes or decodes a slice, as its length followed by the elements. It decodes at most maxLength
// elements.
func List[T any](f Fields, all *[]T, maxLength uint64, each Layout[T]) Fields {
	f = listLength(f, all, maxLength)
	for i := range *all {
		f = each(&(*all)[i], f)
	}
	return f
}

// Texts is List for strings.
func (f Fields) Texts(all *[]string, maxLength uint64) Fields {
	f = listLength(f, all, maxLength)
	for i := range *all {
		f = f.Text(&(*all)[i])
	}
	return f
}

// Paths is List for paths.
func (f Fields) Paths(all *[]path.Path, maxLength uint64) Fields {
	f = listLength(f, all, maxLength)
	for i := range *all {
		f = f.Path(&(*all)[i])
	}
	return f
}

// listLength encodes or decodes the length of a list. When decoding, it allocates the elements.
func listLength[T any](f Fields, all *[]T, maxLength uint64) Fields {
	n := uint64(len(*all))
	f = f.Uint(&n)
	if f.Reading() && n > 0 {
		*all = make([]T, min(n, maxLength))
	}
	return f
}

// readUint decodes a varint. Only the shortest encoding is valid.
func (f Fields) readUint() (uint64, Fields) {
	if len(f.b) == 0 {
		return 0, f
	}
	x, n := binary.Uvarint(f.b)
	if n <= 0 || (n > 1 && f.b[n-1] == 0) {
		return 0, f.Damaged()
	}
	return x, Fields{f.b[n:], f.mode}
}

// readBytes decodes a length-prefixed byte string.
func (f Fields) readBytes() ([]byte, Fields) {
	n, f := f.readUint()
	if n > uint64(len(f.b)) {
		return nil, f.Damaged()
	}
	return f.b[:n], Fields{f.b[n:], f.mode}
}
