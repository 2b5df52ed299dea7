package bill

import (
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// CoverageKind is a way in which a cost is covered. It is stored.
type CoverageKind uint8

const (
	// Paid is covered by money from an account.
	Paid CoverageKind = iota
	// WrittenOff is a debt that an administrator has cancelled, and can make due again.
	WrittenOff
	// Credited is covered by a credit.
	Credited
)

// Waiver is how much of a bill was written off or credited during one month. A negative amount means that this was
// undone. Statements show a waiver in the month in which it was made, so that those of closed months do not change.
type Waiver struct {
	Key    WaiverKey
	Amount *big.Int
}

func (w *Waiver) fields(f kv.Fields) kv.Fields {
	k := &w.Key
	return schema.BigField(&w.Amount, f.With(k.Bill.Fields).Int(&k.Month).Uint8((*uint8)(&k.Kind)).Text(&k.Asset, &k.Reason))
}

// WaiverKey names a bill, and the month, kind and reason of a waiver.
type WaiverKey struct {
	Bill          schema.BillKey
	Month         int64
	Kind          CoverageKind
	Asset, Reason string
}

// AppendKey implements kv.Key.
func (k WaiverKey) AppendKey(b []byte) []byte {
	b = append(kv.AppendUint64Key(k.Bill.AppendKey(b), uint64(k.Month)), byte(k.Kind))
	return kv.StringKey(k.Reason).AppendKey(kv.StringKey(k.Asset).AppendKey(b))
}

var waivers = kv.NewTable(&schema.Tables, "usage/relief", (*Waiver).fields, func(w Waiver) WaiverKey { return w.Key }, 0)

// Record adds the amount to the stored waiver with the same key.
func (w Waiver) Record(tx *command.Tx) {
	before, _ := waivers.Get(tx, w.Key)
	waivers.Put(tx.Tx, Waiver{w.Key, schema.Add(before.Amount, w.Amount)})
}

// WaiversBefore returns the bill's write-offs and credits in the months before a time.
func (b *Bill) WaiversBefore(r kv.Reader, end int64) iter.Seq[Waiver] {
	return waivers.Between(r, WaiverKey{Bill: b.Key}, WaiverKey{Bill: b.Key, Month: end})
}

// CreditedMonths returns the projects and months that have credits for a resource, from a month on. The keys have no plan.
func CreditedMonths(r kv.Reader, resource uint64, from int64) []schema.BillKey {
	var credited schema.Tally[schema.BillKey]
	for w := range waivers.All(r) {
		key := w.Key.Bill
		if w.Key.Kind == Credited && key.Resource == resource && key.Month >= from {
			key.Plan = ""
			credited.Add(key, w.Amount)
		}
	}
	return slices.DeleteFunc(credited.Keys, func(key schema.BillKey) bool { return credited.Sums[key].Sign() == 0 })
}
