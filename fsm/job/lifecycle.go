package job

import (
	"fmt"
	"math/bits"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
)

// This file has the state transitions of a job. They update the job counts of the queue q in memory,
// so the caller must store q afterwards.

// setState changes the job's state and cleans up after the old one: a ready job leaves the ready
// queue, and a running job gives up its run and its quota. The caller stores the job.
func (j *record) setState(tx *command.Tx, q *queue, to state) {
	switch j.state {
	case ready:
		j.dequeue(tx)
	case running:
		runs.Delete(tx.Tx, j.id)
		q.releaseQuota(tx, j.id)
		c := loadCounters(tx)
		c.runs--
		c.put(tx)
	}
	q.jobs[j.state]--
	q.jobs[to]++
	if j.isTask() {
		changeArray(tx, j.array, func(a *array) {
			a.tasks[j.state]--
			a.tasks[to]++
			if to == running && a.started == 0 {
				a.started = tx.Time
			}
		})
	}
	if to == ended {
		j.startRoles = nil
	}
	j.state = to
}

// makeReady offers the job to workers. A job that runs again keeps its position by submission time.
// If a restore from a backup has put the job on hold, it waits instead.
func (j *record) makeReady(tx *command.Tx, q *queue, o *order) {
	if j.state == running {
		// A forwarded run that began before format 4 has not recorded its partner cluster.
		j.bindTo(tx, unknownPartner)
	}
	if j.doubtful {
		j.waitForResume(tx, q, o)
		return
	}
	j.setState(tx, q, ready)
	j.reason = ""
	j.enqueue(tx, o)
	deadline := j.startBy
	if o.isBrokered() { // it moves to the next provider when the offer expires
		deadline = min(deadline, tx.Time+int64(o.offer)*second)
	}
	j.due = resetTimer(tx, j.id, j.due, deadline)
	jobs.Put(tx.Tx, *j)
}

// wait puts the job in the waiting state, and sets its timer to until or, if earlier, its start deadline.
func (j *record) wait(tx *command.Tx, q *queue, until int64, reason string) {
	j.setState(tx, q, waiting)
	j.reason = reason
	j.due = resetTimer(tx, j.id, j.due, min(until, j.startBy))
	jobs.Put(tx.Tx, *j)
}

// waitForFunds delays a job that could not reserve the money for its next run.
func (j *record) waitForFunds(tx *command.Tx, q *queue, until int64) {
	if tx.Format >= 4 && j.isTask() && !j.parked {
		j.park(tx, q, until)
		return
	}
	j.wait(tx, q, until, reasonFunds)
}

// extendDeadline gives the job at least the default start window for its next run, because the
// submitter's deadline applies only to the first run.
func (j *record) extendDeadline(tx *command.Tx, from int64) {
	if tx.Format >= 3 {
		j.startBy = max(j.startBy, from+defaultStartWindow)
	}
}

// wake resumes a waiting job. An unfunded job must first reserve money, and otherwise keeps waiting.
func (j *record) wake(tx *command.Tx, q *queue) {
	if j.unfunded && !j.reserveNextRun(tx) {
		j.waitForFunds(tx, q, tx.Time+fundsRetryInterval)
		return
	}
	if j.parked {
		j.unpark(tx, q)
		return
	}
	if j.isArray() {
		j.openArray(tx, q)
		return
	}
	o := mustOrder(tx, j.id)
	j.makeReady(tx, q, &o)
}

// reserveNextRun tops up the job's reservation to cover another run, and reports whether it succeeded.
// If not, the job becomes unfunded, and its next run no longer counts towards the reservation.
func (j *record) reserveNextRun(tx *command.Tx) bool {
	if j.reservation == (command.ID{}) {
		return true
	}
	rsv := mustReservation(tx, j.reservation)
	if j.unfunded {
		sum, err := addCosts(rsv.maxRemaining, j.maxRunCost)
		if err != nil {
			return false
		}
		rsv.maxRemaining = sum
	}
	required, _ := rsv.requiredHold() // topUp reports an overflow
	allowed := true
	if tx.Format >= 3 && required.Cmp(rsv.held) > 0 {
		allowed = j.mayReserve(tx, tx.Time) && j.checkCapForRun(tx, tx.Time) == nil
	}
	funded := allowed && rsv.topUp(tx, "") == nil
	j.unfunded = !funded
	if !funded {
		rsv.maxRemaining = mustSubtract(rsv.maxRemaining, j.maxRunCost)
	}
	rsv.settle(tx)
	return funded
}

// mayReserve reports whether the submitter could still submit the job at its payer's expense.
func (j *record) mayReserve(r kv.Reader, now int64) bool {
	o := mustOrder(r, j.id)
	q := mustQueue(r, j.queue)
	// Use the job's original price plan, because the queue's may have changed.
	q.resource, q.plan = j.price.resource, j.price.plan.Name
	if !o.submitter.isActive(r) || o.checkProject(r, now) != nil {
		return false
	}
	b, err := newBill(r, now, &q, &o)
	rsv, _ := reservations.Get(r, j.reservation)
	if err != nil {
		return false
	}
	if !rsv.hasPurchase() {
		return b.mayAddToFormat3(&rsv, j)
	}
	return true
}

// stop cancels a job. A running job ends only when its worker has stopped it, or the grace period is over.
func (j *record) stop(tx *command.Tx, q *queue, reason string) {
	switch j.state {
	case ended: // nothing to cancel
	case running:
		r, _ := runs.Get(tx, j.id)
		if r.stopping {
			return
		}
		r.stopping = true
		r.expires = loadCounters(tx).leaseTime + stopGracePeriod
		if r.storing && workers.Ref(tx, numberKey(r.worker)) == nil {
			// The process has exited and its worker is gone, so there is nothing to wait for.
			r.expires -= stopGracePeriod
		}
		runs.Put(tx.Tx, r)
	default:
		j.end(tx, q, cancelled, reason)
	}
}

// endInQueueFormat is the first format in which a job that ends while it waits for another run has no start time.
// If it kept the earlier run's start time, it would seem to have run until its end.
const endInQueueFormat = 11

// end ends a job with an outcome. Ending an array stops its tasks, and ending a task updates its array.
func (j *record) end(tx *command.Tx, q *queue, result outcome, reason string) {
	if j.isArray() {
		j.stopArray(tx, q, result, reason)
		return
	}
	category := j.taskCategory()
	j.parked = false
	endsInQueue := j.state != running && (result == cancelled || result == expired)
	if endsInQueue && tx.Format >= endInQueueFormat {
		j.started = 0
	}
	j.finish(tx, q, result, reason)
	if j.isTask() {
		j.taskEnded(tx, q, category)
	}
}

// finish stores the job's outcome, settles its reservation, and notifies the submitter if requested.
func (j *record) finish(tx *command.Tx, q *queue, result outcome, reason string) {
	j.setState(tx, q, ended)
	j.doubtful = false
	j.outcome, j.reason = result, reason
	j.ended = tx.Time
	j.scheduleAfterEnd(tx, q)
	if j.reservation != (command.ID{}) && !j.isArray() {
		j.settleReservation(tx)
	}
	if tx.Format >= 3 && !j.isTask() {
		claim.Drop(tx, claimID(j.id))
	}
	jobs.Put(tx.Tx, *j)
	j.notifyEnded(tx)
}

// settleReservation releases the money reserved for the job's next run. If this is the reservation's
// last open job, it pays for all of them.
func (j *record) settleReservation(tx *command.Tx) {
	rsv := mustReservation(tx, j.reservation)
	if !j.unfunded {
		rsv.maxRemaining = mustSubtract(rsv.maxRemaining, j.maxRunCost)
	}
	rsv.openJobs--
	rsv.settle(tx)
}

// chargeRun adds the cost of a finished run to the job, its array, its fair share and its reservation. A
// run with a price also appears in its project's usage. The money moves later, when the reservation is
// paid.
func (j *record) chargeRun(tx *command.Tx, o *order, milliseconds uint64) {
	cost, err := j.price.cost(tx, o.size, milliseconds, billing.Down)
	if err != nil {
		panic("job: a run costs more than its limit: " + err.Error())
	}
	j.usedMillis += milliseconds
	if j.isTask() {
		changeArray(tx, j.array, func(a *array) {
			a.usedMillis += milliseconds
			a.cost, _ = a.cost.Add(cost)
		})
		j.addArrayCost(tx, cost)
	}
	j.settleShare(tx, o, j.shareUsage(o, cost, milliseconds))
	if o.hasProject(tx) && !j.price.isFree() {
		j.recordProjectUsage(tx, o, cost, milliseconds)
	}
	if j.reservation == (command.ID{}) {
		return
	}
	j.cost, _ = j.cost.Add(cost)
	rsv := mustReservation(tx, j.reservation)
	rsv.accrued, _ = rsv.accrued.Add(cost)
	reservations.Put(tx.Tx, rsv)
}

// recordProjectUsage adds a run to the usage reports of the job's project.
func (j *record) recordProjectUsage(tx *command.Tx, o *order, cost money.Amount, milliseconds uint64) {
	charge := &billing.PaidCharge{Cost: cost, NamedAccount: o.payer != ""}
	if j.reservation != (command.ID{}) {
		charge.Item = j.itemOn(j.reservation)
	}
	paid := billing.Paid{
		Project: o.project, Resource: j.price.resource, Plan: j.price.plan,
		Source: "job", ID: fmt.Sprintf("%s/%d", j.id.String(), j.runs),
		Instance: string(o.queue), Consumer: string(o.submitter.currentPath(tx)),
		Start: j.started, End: j.started + int64(milliseconds)*1e6,
		Measures: measuresOf(o.size, milliseconds), Charge: charge,
		Person: o.submitter.ref(), Corrections: j.price.corrections,
	}
	paid.Record(tx)
}

// shareUsage returns how much a run counts against its fair share: its cost or, for a free job, its
// cores multiplied by its run time.
func (j *record) shareUsage(o *order, cost money.Amount, milliseconds uint64) money.Amount {
	if !j.maxRunCost.IsZero() {
		return cost
	}
	hi, lo := bits.Mul64(o.cores, milliseconds)
	return money.Amount{Hi: hi, Lo: lo}
}

// prechargeShare adds the maximum usage of a starting run to its fair share, so that running jobs
// already affect the scheduling order.
func (j *record) prechargeShare(tx *command.Tx, o *order) {
	changeShare(tx, j.queue, j.share, 1, func(s *share) {
		s.used = s.used.plus(usageAt(j.shareUsage(o, j.maxRunCost, o.limitMillis), j.started))
	})
}

// settleShare replaces the maximum that prechargeShare added with the run's actual usage.
func (j *record) settleShare(tx *command.Tx, o *order, used money.Amount) {
	changeShare(tx, j.queue, j.share, 1, func(s *share) {
		if j.state == running { // otherwise the run was lost, which has already removed the maximum
			s.used = s.used.minus(usageAt(j.shareUsage(o, j.maxRunCost, o.limitMillis), j.started))
		}
		s.used = s.used.plus(usageAt(used, j.started))
	})
}
