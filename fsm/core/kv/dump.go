package kv

import "iter"

// Dump returns every record and index entry of the view, encoded, in key order. It reads resident tables from
// memory, and the others from the engine. Two views with equal dumps are equal. The slices are only valid until
// the next pair.
func (v *View) Dump() iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		var encoded []byte
		more := true
		for _, t := range v.v.store.tables {
			v.rows(t, t.prefix, t.end(), false)(func(key []byte, value any) bool {
				encoded = t.append(encoded[:0], value)
				more = yield(key, encoded)
				return more
			})
			if !more {
				return
			}
		}
	}
}
