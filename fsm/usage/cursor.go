package usage

import (
	"encoding/base64"

	"acquired/fsm/command"
	"acquired/fsm/kv"
)

// cursorAt gives the cursor that continues a list after a key.
func cursorAt(key func(kv.Fields) kv.Fields) string {
	return base64.RawURLEncoding.EncodeToString(kv.Append(nil, key))
}

// keyAt is the inverse of cursorAt. The empty cursor gives the zero key.
func keyAt[K any](cursor string, layout kv.Layout[K]) (key K, err error) {
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	if err == nil {
		key, err = kv.Decode(b, layout)
	}
	if err != nil {
		return key, command.BadCursor(cursor)
	}
	return key, nil
}
