package seal

import "crypto/rand"

// hidden holds a key so that it cannot be printed by accident. Calling it returns the key's bytes, which must not
// be modified. It is a function because fmt does not call the Format method of an unexported struct field: fmt
// prints the contents of arrays, slices and even pointers, but never the variables that a function has captured.
type hidden func() []byte

// hide wraps a key, and takes ownership of the slice.
func hide(key []byte) hidden { return func() []byte { return key } }

func newKey() hidden {
	key := make([]byte, keySize)
	_, _ = rand.Read(key) // ends the process rather than fail
	return hide(key)
}
