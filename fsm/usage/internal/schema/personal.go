package schema

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
)

// The kinds of personal data that several packages store.
const (
	KindUsage   = "usage records"
	KindSums    = "usage totals"
	KindReasons = "reasons and descriptions in billing"
)

// ReasonRule returns the rule for records that are about nobody, but have an administrator's texts.
func ReasonRule[V any](textsOf func(*V) []*string) personal.Rule[V] {
	return personal.Rule[V]{Kind: KindReasons, Erase: func(_ *command.Tx, p *personal.Person, v *V) bool {
		for _, text := range textsOf(v) {
			*text = p.ScrubReason(*text)
		}
		return true
	}}
}

// NotExported is the Export of records that only repeat others.
func NotExported[V any](kv.Reader, *personal.Person, *V, *personal.Record) {}
