package bill

import (
	"iter"
	"math/big"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Only logs of format 3 and before write this table, so that they replay to the same state.
// Do not change what it does.

// WriteOffChange is how much was written off a bill during one month, or restored if it is negative.
// Statements show it in that month, so that a write-off does not change those of closed months.
type WriteOffChange struct {
	Key    WriteOffKey
	Amount *big.Int
	Reason string
}

func (c *WriteOffChange) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&c.Amount, f.With(c.Key.bill.Fields).Int(&c.Key.Month)).Text(&c.Reason)
}

// WriteOffKey names a bill, and the month of the change.
type WriteOffKey struct {
	bill  schema.BillKey
	Month int64
}

// AppendKey implements kv.Key.
func (k WriteOffKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.bill.AppendKey(b), uint64(k.Month))
}

var writeOffChanges = kv.NewTable(&schema.Tables, "usage/write_off", (*WriteOffChange).fields,
	func(c WriteOffChange) WriteOffKey { return c.Key }, 0)

// AddWriteOff changes how much of the bill is written off. The caller stores the bill.
func (b *Bill) AddWriteOff(tx *command.Tx, amount *big.Int) {
	if amount.Sign() == 0 {
		return
	}
	b.WrittenOff = schema.Add(b.WrittenOff, amount)
	month, _ := calendar.Month(tx.Time)
	key := WriteOffKey{b.Key, month}
	before, _ := writeOffChanges.Get(tx, key)
	writeOffChanges.Put(tx.Tx, WriteOffChange{key, schema.Add(before.Amount, amount), b.WriteOffReason})
}

// WriteOffsBefore returns the bill's changes in the months before a time.
func (b *Bill) WriteOffsBefore(r kv.Reader, end int64) iter.Seq[WriteOffChange] {
	return writeOffChanges.Between(r, WriteOffKey{bill: b.Key}, WriteOffKey{b.Key, end})
}
