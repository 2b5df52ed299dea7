package kv

import "iter"

// EncodedBetween is Table.Between without decoding, for queries that need a few fields of many records.
// Each slice is valid until the next, and must not be changed.
func EncodedBetween[K Key, V any](v *View, t *Table[K, V], from, to K) iter.Seq[[]byte] {
	if t.t.isTooNew(v) {
		return func(func([]byte) bool) {}
	}
	return v.encoded(t.t, from.AppendKey(t.t.newKey()), to.AppendKey(t.t.newKey()))
}

func (v *View) encoded(t *table, from, to []byte) iter.Seq[[]byte] {
	v.reads.noteRange(t, from, to)
	return func(yield func([]byte) bool) {
		v.work.Charge(costStoredSeek)
		for key, value := range v.stored().Scan(from, to, false) {
			chargeStoredRow(v.work, key, value)
			if !yield(value) {
				return
			}
		}
	}
}
