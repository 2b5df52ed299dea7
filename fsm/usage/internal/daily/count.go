package daily

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Add sets the person of a record, and adds the record to the sums. The caller stores it.
func Add(tx *command.Tx, s *bill.Series, version *plan.Version, r *bill.Record, person tree.Ref) {
	r.Person = person.Born
	if !hasSums(version) {
		storePerson(tx, person)
		return
	}
	consumer, known := findConsumer(tx, s, r)
	if !known {
		consumer.Label = r.Key.ID
		labels.Insert(tx.Tx, label{s.Consumer, consumer.Label})
	}
	key := keyOf(s, r, consumer)
	row, exists := Rows.Get(tx, key)
	row.Key = key
	row.apply(version, r, false)
	if exists {
		Rows.Put(tx.Tx, row)
		return
	}
	storePerson(tx, person)
	Rows.Insert(tx.Tx, row)
}

// Subtract takes a record that was added out of the sums.
func Subtract(tx *command.Tx, s *bill.Series, version *plan.Version, r *bill.Record) {
	if !hasSums(version) {
		return
	}
	consumer, _ := findConsumer(tx, s, r)
	key := keyOf(s, r, consumer)
	row, _ := Rows.Get(tx, key)
	row.Key = key
	row.apply(version, r, true)
	if len(row.days) == 0 {
		Rows.Delete(tx.Tx, key)
		return
	}
	Rows.Put(tx.Tx, row)
}

// hasSums reports whether the plan has a metric that is added up. Records of other plans only report
// levels, so their number means nothing.
func hasSums(version *plan.Version) bool {
	for i := range version.Metrics {
		if version.Metrics[i].Function == plan.Sum {
			return true
		}
	}
	return false
}

func keyOf(s *bill.Series, r *bill.Record, consumer Consumer) Key {
	key := Key{
		BillKey: schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()},
		Version: r.Version, Paid: r.Paid, Consumer: consumer,
	}
	if r.Month != 0 {
		key.Late, _ = calendar.Month(r.Key.End)
	}
	return key
}

// apply adds a record to the month and to its day, or subtracts it.
func (row *Row) apply(version *plan.Version, r *bill.Record, subtract bool) {
	quantities := make([]*big.Int, 0, schema.MaxMetrics)
	for i := range version.Metrics {
		if version.Metrics[i].Function == plan.Sum {
			quantities = append(quantities, r.Quantities[i])
		}
	}
	at := r.Key.End
	if r.Month != 0 {
		at = r.Counted
	}
	c := change{quantities, subtract}
	row.total = row.total.appendChanged(make([]byte, 0, 32), c)
	row.days = row.days.changed(at/calendar.Day, c)
}
