package kv

import (
	"encoding/binary"
	"errors"

	"acquired/fsm/money"
	"acquired/fsm/path"
)

// A Layout lists the fields of a record in the order of their bytes. The one list serves to
// write the record and to read it:
//
//	func (v *visit) fields(f kv.Fields) kv.Fields {
//		return f.Path(&v.account).Text(&v.id).Int(&v.until)
//	}
//
// Equal records must have the same bytes in every release: the state hash is made of them. So a
// new field goes at the end, after [Fields.End]. A layout assigns to the record only while
// [Fields.Reading]: other goroutines read a record while it is written.
type Layout[V any] func(*V, Fields) Fields

// Fields writes or reads the fields of a record. Each method returns the Fields for the rest.
// Fields after the end of the bytes read as zero.
type Fields struct {
	b    []byte
	mode mode
}

type mode uint8

const (
	writing mode = iota
	// marking is writing with a mark before each string: see Row.Values.
	marking
	reading
	damaged
)

var errRecord = errors.New("record is damaged")

// Append appends the bytes of a record.
func Append(b []byte, fields func(Fields) Fields) []byte { return fields(Fields{b, writing}).b }

// Decode reads what Append gave, and does not keep b. Bytes that are left over are an error.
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

// Reading says whether the record is being filled.
func (f Fields) Reading() bool { return f.mode >= reading }

// End says whether the record ends here. It is written without its remaining fields if they are
// all zero, so that it keeps the bytes that it had before they were added.
func (f Fields) End(restIsZero bool) bool {
	if f.Reading() {
		return len(f.b) == 0
	}
	return restIsZero
}

// Damaged makes Decode fail.
func (Fields) Damaged() Fields { return Fields{mode: damaged} }

// With lists parts that have layouts of their own.
func (f Fields) With(parts ...func(Fields) Fields) Fields {
	for _, part := range parts {
		f = part(f)
	}
	return f
}

// Uint lists numbers. The methods for the types share no generic function: through one, each
// call from another package would allocate.
func (f Fields) Uint(all ...*uint64) Fields {
	for _, x := range all {
		if f.Reading() {
			*x, f = f.number()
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
			n, rest := f.number()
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
			n, rest := f.number()
			*x, f = uint8(n), rest
		} else {
			f.b = AppendUint(f.b, uint64(*x))
		}
	}
	return f
}

// Int lists numbers with a sign.
func (f Fields) Int(all ...*int64) Fields {
	for _, x := range all {
		if f.Reading() {
			n, rest := f.number()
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
		if f = f.Int(&n); f.Reading() {
			*x = int32(n)
		}
	}
	return f
}

// Text lists strings.
func (f Fields) Text(all ...*string) Fields {
	for _, x := range all {
		if f.Reading() {
			field, rest := f.bytes()
			*x, f = string(field), rest
		} else {
			f.b = AppendString(f.marked(TextValue), *x)
		}
	}
	return f
}

// Path lists paths.
func (f Fields) Path(all ...*path.Path) Fields {
	for _, p := range all {
		if f.Reading() {
			f = f.Text((*string)(p))
		} else {
			f.b = AppendString(f.marked(PathValue), *p)
		}
	}
	return f
}

// Amount lists amounts.
func (f Fields) Amount(all ...*money.Amount) Fields {
	for _, a := range all {
		if f.Reading() {
			a.Lo, f = f.number()
			a.Hi, f = f.number()
		} else {
			f.b = AppendUint(AppendUint(f.b, a.Lo), a.Hi)
		}
	}
	return f
}

// Bool lists a fact.
func (f Fields) Bool(x *bool) Fields {
	if !f.Reading() {
		return Fields{AppendBool(f.b, *x), f.mode}
	}
	n, f := f.number()
	if *x = n == 1; n > 1 {
		return f.Damaged()
	}
	return f
}

// Bytes lists bytes. None read as nil.
func (f Fields) Bytes(x *[]byte) Fields {
	if !f.Reading() {
		return Fields{AppendString(f.marked(BytesValue), *x), f.mode}
	}
	field, f := f.bytes()
	*x = append([]byte(nil), field...)
	return f
}

// Array lists bytes of a fixed length, such as a hash.
func (f Fields) Array(x []byte) Fields {
	if !f.Reading() {
		return Fields{AppendString(f.marked(BytesValue), x), f.mode}
	}
	field, f := f.bytes()
	copy(x, field)
	return f
}

// List lists how many elements there are, and each. It reads no more than most.
func List[T any](f Fields, all *[]T, most uint64, each Layout[T]) Fields {
	f = length(f, all, most)
	for i := range *all {
		f = each(&(*all)[i], f)
	}
	return f
}

// Texts is List for strings.
func (f Fields) Texts(all *[]string, most uint64) Fields {
	f = length(f, all, most)
	for i := range *all {
		f = f.Text(&(*all)[i])
	}
	return f
}

// Paths is List for paths.
func (f Fields) Paths(all *[]path.Path, most uint64) Fields {
	f = length(f, all, most)
	for i := range *all {
		f = f.Path(&(*all)[i])
	}
	return f
}

// length lists the length of a list, and makes room for the elements that are read.
func length[T any](f Fields, all *[]T, most uint64) Fields {
	n := uint64(len(*all))
	if f = f.Uint(&n); f.Reading() && n > 0 {
		*all = make([]T, min(n, most))
	}
	return f
}

// number reads a number. Only its shortest form is right.
func (f Fields) number() (uint64, Fields) {
	if len(f.b) == 0 {
		return 0, f
	}
	x, n := binary.Uvarint(f.b)
	if n <= 0 || n > 1 && f.b[n-1] == 0 {
		return 0, f.Damaged()
	}
	return x, Fields{f.b[n:], f.mode}
}

// bytes reads a length, and so many bytes.
func (f Fields) bytes() ([]byte, Fields) {
	n, f := f.number()
	if n > uint64(len(f.b)) {
		return nil, f.Damaged()
	}
	return f.b[:n], Fields{f.b[n:], f.mode}
}
