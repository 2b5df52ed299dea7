package schema

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// The kinds of personal data that several packages store.
const (
	KindUsage   = "usage records"
	KindSums    = "usage totals"
	KindReasons = "reasons and descriptions in billing"
)

// ReasonRule returns the erasure rule for records that belong to no person, but contain free text, written by an
// administrator, that may mention one. textsOf returns those text fields of a record.
func ReasonRule[V any](textsOf func(*V) []*string) personal.Rule[V] {
	return personal.Rule[V]{Kind: KindReasons, Erase: func(_ *command.Tx, p *personal.Person, v *V) bool {
		for _, text := range textsOf(v) {
			*text = p.ScrubReason(*text)
		}
		return true
	}}
}

// NotExported is an Export function that exports nothing. It is for records that only duplicate other records.
func NotExported[V any](kv.Reader, *personal.Person, *V, *personal.Record) {}
