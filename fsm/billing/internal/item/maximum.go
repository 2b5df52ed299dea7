package item

import (
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// A maximum metric bills the highest quantity that an instance reports in a month. Each record, in the order of end
// times, is charged for the amount by which it raised the maximum: records of 4 and 10 are charged for 4 and 6. These
// raises are stored, so that a record of 7 that ends between the two, but arrives last, can take over 3 of the 6.

// Maximum identifies the maximum of one instance on a line.
type Maximum struct {
	Line     bill.LineID
	Instance [16]byte
}

// raise says that a record took a maximum from one quantity to another.
type raise struct {
	key      raiseKey
	item     Key
	from, to *big.Int
}

type raiseKey struct {
	bill schema.BillKey
	Maximum
	record bill.RecordKey
}

func (entry *raise) fields(f kv.Fields) kv.Fields {
	f = lineFields(&entry.key.Line, f.With(entry.key.bill.Fields)).Array(entry.key.Instance[:]).With(entry.key.record.Fields, entry.item.fieldsInBill)
	if f.Reading() {
		entry.item.Bill = entry.key.bill
	}
	return schema.BigField(&entry.to, schema.BigField(&entry.from, f))
}

// AppendKey implements kv.Key.
func (k raiseKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint32Key(kv.StringKey(k.Line.Metric).AppendKey(k.bill.AppendKey(b)), k.Line.Revision)
	b = append(kv.AppendUint64Key(b, uint64(k.Line.Late)), k.Instance[:]...)
	return k.record.AppendKey(b)
}

var raises = kv.NewTable(&schema.Tables, "usage/raise", (*raise).fields, func(x raise) raiseKey { return x.key }, 0).Filtered()

// lastRaise is an upper bound on the records that have a raise in a bill. Most records arrive in order, so the bound
// saves the search for later raises.
type lastRaise struct {
	bill   schema.BillKey
	record bill.RecordKey
}

func (x *lastRaise) fields(f kv.Fields) kv.Fields { return f.With(x.bill.Fields, x.record.Fields) }

var lastRaises = kv.NewTable(&schema.Tables, "usage/last_raise", (*lastRaise).fields, func(x lastRaise) schema.BillKey { return x.bill }, 0).Filtered()

func isAfterAllRaises(r kv.Reader, key schema.BillKey, record bill.RecordKey) bool {
	last := lastRaises.Ref(r, key)
	return last == nil || record.Compare(last.record) > 0
}

func (c *Counter) raisesFrom(maximum Maximum, record bill.RecordKey) iter.Seq[raise] {
	key := c.header.Key
	return raises.Between(c.tx, raiseKey{key, maximum, record}, raiseKey{key, maximum, bill.RecordKey{End: schema.MaxTime}})
}

// AddMaximum counts the maximum of a record that was already added to its item. raised is the amount by which the record
// increased the bill's line. It reports whether the record has taken over part of a later record's raise.
func (c *Counter) AddMaximum(maximum Maximum, r *bill.Record, quantity, raised *big.Int) bool {
	if isAfterAllRaises(c.tx, c.header.Key, r.Key) {
		c.AddRaise(maximum, r, schema.Sub(quantity, raised), quantity)
		return false
	}
	var overtaken []raise
	for later := range c.raisesFrom(maximum, r.Key) {
		if later.from.Cmp(quantity) >= 0 {
			break
		}
		overtaken = append(overtaken, later)
	}
	for _, later := range overtaken {
		taken := schema.Sub(schema.Min(later.to, quantity), later.from)
		c.reduceRaise(later, taken)
		raised = schema.Add(raised, taken)
	}
	c.AddRaise(maximum, r, schema.Sub(quantity, raised), quantity)
	return len(overtaken) > 0
}

// AddRaise gives the item of a record the part of a maximum between two quantities.
func (c *Counter) AddRaise(maximum Maximum, r *bill.Record, from, to *big.Int) {
	key := c.header.KeyOf(r)
	if from.Cmp(to) < 0 && key.Kind == Recorded {
		PutRaise(c.tx, key, maximum, r, from, to)
		c.addQuantity(key, maximum.Line, schema.Sub(to, from))
	}
}

// PutRaise is AddRaise for a caller that changes the item itself.
func PutRaise(tx *command.Tx, key Key, maximum Maximum, r *bill.Record, from, to *big.Int) {
	raises.Put(tx.Tx, raise{raiseKey{key.Bill, maximum, r.Key}, key, from, to})
	if isAfterAllRaises(tx, key.Bill, r.Key) {
		lastRaises.Put(tx.Tx, lastRaise{key.Bill, r.Key})
	}
}

// MaximumBefore returns the quantity that the raises before a record have reached.
func MaximumBefore(r kv.Reader, key schema.BillKey, maximum Maximum, record bill.RecordKey) *big.Int {
	for earlier := range raises.Before(r, raiseKey{key, maximum, record}) {
		if earlier.key.bill == key && earlier.key.Maximum == maximum {
			return earlier.to
		}
		break
	}
	return new(big.Int)
}

// RemoveRaises takes a maximum out of the items, so that it can be counted again.
func (c *Counter) RemoveRaises(maximum Maximum) {
	for _, entry := range slices.Collect(c.raisesFrom(maximum, bill.RecordKey{})) {
		c.reduceRaise(entry, schema.Sub(entry.to, entry.from))
	}
}

// reduceRaise takes the lowest part of a raise away from its item.
func (c *Counter) reduceRaise(entry raise, by *big.Int) {
	c.addQuantity(entry.item, entry.key.Line, schema.Sub(nil, by))
	entry.from = schema.Add(entry.from, by)
	if entry.from.Cmp(entry.to) == 0 {
		raises.Delete(c.tx.Tx, entry.key)
	} else {
		raises.Put(c.tx.Tx, entry)
	}
}

func (c *Counter) addQuantity(key Key, line bill.LineID, n *big.Int) {
	if it, exists := c.get(key); exists {
		it.Quantities.Add(line, n)
		c.put(it)
	}
}
