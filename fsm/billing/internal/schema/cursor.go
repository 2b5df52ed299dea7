package schema

import (
	"encoding/base64"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// EncodeCursor returns the cursor that continues a list after a key.
func EncodeCursor(key func(kv.Fields) kv.Fields) string {
	return base64.RawURLEncoding.EncodeToString(kv.Append(nil, key))
}

// DecodeCursor is the inverse of EncodeCursor. The empty cursor gives the zero key.
func DecodeCursor[K any](cursor string, layout kv.Layout[K]) (key K, err error) {
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	if err == nil {
		key, err = kv.Decode(b, layout)
	}
	if err != nil {
		return key, command.BadCursor(cursor)
	}
	return key, nil
}
