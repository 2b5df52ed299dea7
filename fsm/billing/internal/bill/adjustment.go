package bill

import (
	"crypto/sha256"
	"math/big"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// A line is a project's usage of one metric on a bill. It is the sum of the totals of its series, each of which has the
// records with the same instance and labels. In two cases that sum is not the real usage, and an adjustment makes up
// the difference. An instance whose labels change has a maximum in each of several series, and a record that stops an
// interval without a recorded start makes the interval's total negative.

// Adjustment is the quantity that is added to a line for one instance or series, its Owner. The row with a zero Owner
// has the sum of all adjustments of the line.
type Adjustment struct {
	Key      AdjustmentKey
	Quantity *big.Int
	// Series lists the series in which the instance has a maximum. Only the row of the usage's own month has the list.
	Series []SeriesID
}

func (a *Adjustment) fields(f kv.Fields) kv.Fields {
	f = f.With(a.Key.Bill.Fields).Text(&a.Key.Metric).Uint32(&a.Key.Revision).Int(&a.Key.Late).Array(a.Key.Owner[:])
	f = schema.BigField(&a.Quantity, f)
	return kv.List(f, &a.Series, schema.MaxStored, func(id *SeriesID, f kv.Fields) kv.Fields { return f.Array(id[:]) })
}

// AdjustmentKey names a line of a bill, and the instance or series that adjusts it.
type AdjustmentKey struct {
	Bill schema.BillKey
	LineID
	Owner [16]byte
}

// AppendKey implements kv.Key.
func (k AdjustmentKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint32Key(kv.StringKey(k.Metric).AppendKey(k.Bill.AppendKey(b)), k.Revision)
	return append(kv.AppendUint64Key(b, uint64(k.Late)), k.Owner[:]...)
}

// Adjustments has the differences between lines and the totals of their series.
var Adjustments = kv.NewTable(&schema.Tables, "usage/adjustment", (*Adjustment).fields,
	func(a Adjustment) AdjustmentKey { return a.Key }, 0).Filtered()

// InstanceHash returns the AdjustmentKey.Owner that stands for the instance of the series.
func (s *Series) InstanceHash() [16]byte {
	hash := sha256.Sum256([]byte(s.Instance))
	return [16]byte(hash[:])
}

// AdjustedQuantity returns the quantity of a line, with its adjustments.
func AdjustedQuantity(r kv.Reader, l *LineKey, m *priceplan.Metric, n *big.Int) *big.Int {
	if m.Function != priceplan.Maximum && m.Function != priceplan.Interval || l.Paid {
		return n
	}
	billKey := schema.BillKey{Month: l.Month, ProjectPlanKey: l.ProjectPlanKey}
	sum, _ := Adjustments.Get(r, AdjustmentKey{Bill: billKey, LineID: LineID{l.Metric, l.Revision, l.Late}})
	return schema.Add(n, sum.Quantity)
}
