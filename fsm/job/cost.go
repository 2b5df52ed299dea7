package job

import (
	"slices"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
)

// A job gets a new reservation when it is retried or moves to another provider, and so do the retried
// tasks of an array. Refunds and receipts need to know how much each reservation paid.
//
// Since format 4, reservationCosts stores a job's cost on each reservation except the current one
// (record.reservation). The cost on the current reservation is the job's total minus those rows.

// reservationCost is the cost of a job's or an array's runs on one reservation, in parts: see
// partsPerMinorUnit.
type reservationCost struct {
	job, reservation command.ID
	price            price
	cost             money.Amount
}

func (c *reservationCost) fields(f kv.Fields) kv.Fields {
	f = f.With(c.job.Fields, c.reservation.Fields, c.price.fields).Text(&c.price.class).Amount(&c.cost)
	if f.End(c.price.corrections.IsZero()) {
		return f
	}
	return f.With(c.price.corrections.Fields)
}

type costKey struct{ job, reservation command.ID }

// AppendKey implements kv.Key.
func (k costKey) AppendKey(b []byte) []byte { return k.reservation.AppendKey(k.job.AppendKey(b)) }

var reservationCosts = kv.NewTable(&Schema, "job/tab_cost", (*reservationCost).fields, func(c reservationCost) costKey { return costKey{c.job, c.reservation} }, 0)

func costsOnOtherReservations(r kv.Reader, job command.ID) []reservationCost {
	next := command.ID{Index: job.Index, Counter: job.Counter + 1}
	return slices.Collect(reservationCosts.Between(r, costKey{job: job}, costKey{job: next}))
}

// currentCost returns the job's cost on its current reservation: its total minus the given other costs.
func (j *record) currentCost(r kv.Reader, others []reservationCost) reservationCost {
	current := reservationCost{j.id, j.reservation, j.price, j.cost}
	if j.isArray() {
		current.cost = mustArray(r, j.id).cost
	}
	for _, c := range others {
		current.cost = mustSubtract(current.cost, c.cost)
	}
	return current
}

// costs returns the job's costs by reservation: the current reservation first, then the others from newest
// to oldest. It omits costs in a different asset (currency) than the first entry.
func (j *record) costs(r kv.Reader) []reservationCost {
	all := costsOnOtherReservations(r, j.id)
	if j.reservation != (command.ID{}) {
		all = append(all, j.currentCost(r, all))
	}
	if len(all) == 0 {
		return nil
	}
	slices.Reverse(all)
	asset := all[0].price.asset
	return slices.DeleteFunc(all, func(c reservationCost) bool { return c.price.asset != asset })
}

// keepCost records the job's cost on its reservation. It must be called before the job leaves that reservation.
func (j *record) keepCost(tx *command.Tx) {
	if tx.Format < 4 || j.reservation == (command.ID{}) || j.cost.IsZero() {
		return
	}
	if current := j.currentCost(tx, costsOnOtherReservations(tx, j.id)); !current.cost.IsZero() {
		rsv := mustReservation(tx, j.reservation)
		rsv.adoptPayments(tx) // the reservation can be deleted once the job has left it
		reservationCosts.Put(tx.Tx, current)
	}
}

// addArrayCost adds the cost of a task's run to its array's cost rows. This is only needed if the task and
// the array have different reservations.
func (j *record) addArrayCost(tx *command.Tx, cost money.Amount) {
	if tx.Format < 4 || cost.IsZero() || jobs.Ref(tx, j.array).reservation == j.reservation {
		return
	}
	before, _ := reservationCosts.Get(tx, costKey{j.array, j.reservation})
	cost, _ = cost.Add(before.cost)
	reservationCosts.Put(tx.Tx, reservationCost{j.array, j.reservation, j.price, cost})
}

// arrayCostOn returns an upper bound for the cost of a task's array on a reservation, or 0 if j is not a task.
func (j *record) arrayCostOn(r kv.Reader, reservationID command.ID) money.Amount {
	if !j.isTask() {
		return noMoney
	}
	if c, ok := reservationCosts.Get(r, costKey{j.array, reservationID}); ok {
		return c.cost
	}
	array, _ := jobs.Get(r, j.array)
	return array.currentCost(r, costsOnOtherReservations(r, j.array)).cost
}

// forgetCosts deletes a batch of a job's cost rows, and reports whether none is left.
func forgetCosts(tx *command.Tx, job command.ID) bool {
	if tx.Format < 4 {
		return true
	}
	all := costsOnOtherReservations(tx, job)
	for _, c := range all[:min(len(all), maxDue)] {
		reservationCosts.Delete(tx.Tx, costKey{c.job, c.reservation})
	}
	return len(all) <= maxDue
}

// itemOn returns the job as a refundable item of a reservation's purchase.
func (j *record) itemOn(reservationID command.ID) billing.Item {
	item := billing.Item{Purchase: holdName(reservationID), ID: j.id}
	if j.isTask() {
		item.Group = j.array
	}
	return item
}
