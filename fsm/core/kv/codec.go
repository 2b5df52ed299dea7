package kv

import "encoding/binary"

// AppendUint64Key appends x so that keys sort as numbers.
func AppendUint64Key(b []byte, x uint64) []byte { return binary.BigEndian.AppendUint64(b, x) }

// AppendUint32Key appends x so that keys sort as numbers.
func AppendUint32Key(b []byte, x uint32) []byte { return binary.BigEndian.AppendUint32(b, x) }

// Uint64Key is a key that sorts as a number.
type Uint64Key uint64

// AppendKey implements Key.
func (k Uint64Key) AppendKey(b []byte) []byte { return AppendUint64Key(b, uint64(k)) }

// StringKey is a key made of a string without zero bytes.
type StringKey string

// AppendKey implements Key.
func (k StringKey) AppendKey(b []byte) []byte { return append(append(b, k...), 0) }

// AppendUint appends x in the encoding of a record's field, for hashing or comparing.
func AppendUint(b []byte, x uint64) []byte { return binary.AppendUvarint(b, x) }

// AppendInt is like AppendUint, for a signed integer.
func AppendInt(b []byte, x int64) []byte { return binary.AppendVarint(b, x) }

// AppendBool is like AppendUint, for a boolean.
func AppendBool(b []byte, x bool) []byte {
	if x {
		return append(b, 1)
	}
	return append(b, 0)
}

// AppendString is like AppendUint, for a string, which it prefixes with its length.
func AppendString[S ~string | ~[]byte](b []byte, s S) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}
