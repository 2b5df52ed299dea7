package kvtest

import "acquired/fsm/core/kv"

// Encode returns the encoded bytes of a record.
func Encode[V any](v V, layout kv.Layout[V]) []byte {
	return kv.Append(nil, func(f kv.Fields) kv.Fields { return layout(&v, f) })
}
