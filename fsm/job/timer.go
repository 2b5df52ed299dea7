package job

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// maxDue is the batch size of background work, such as the timers that fire in one log entry.
const maxDue = 1000

// resetTimer moves the timer of a job, reservation or sweep from one log time to another, where 0 means
// no timer. It returns the new time, for the caller to store.
func resetTimer(tx *command.Tx, id command.ID, from, to int64) int64 {
	if from == to {
		return to
	}
	if from != 0 {
		timers.Delete(tx.Tx, timer{from, id})
	}
	if to == 0 {
		return 0
	}
	timers.Insert(tx.Tx, timer{to, id})
	if c := loadCounters(tx); c.nextDue == 0 || to < c.nextDue {
		c.nextDue = to
		c.put(tx)
	}
	return to
}

// Due returns the log time at which Expire should run next, if any.
func Due(r kv.Reader, _ int64) (nanos int64, ok bool) {
	c := loadCounters(r)
	return c.nextDue, c.nextDue != 0
}

// Expire fires a batch of the timers that are due. They wake or expire jobs, release dependent jobs,
// retry payments, cancel the jobs of former project members, and delete old jobs.
//
// It always reports that it has finished, so that commands never wait for a backlog of timers: a job
// that starts or ends a little late does no harm.
func Expire(tx *command.Tx) (all bool) {
	c := loadCounters(tx)
	if c.nextDue == 0 || c.nextDue > tx.Time {
		return true
	}
	tx.Caller = command.Caller{Principal: command.System}
	tx.Command, tx.RequestID = "job.expire", ""

	// Starting the scan at nextDue avoids reading past the deleted timers before it.
	var due []timer
	for t := range timers.From(tx, timer{nanos: c.nextDue}) {
		if t.nanos > tx.Time || len(due) == maxDue {
			break
		}
		due = append(due, t)
	}
	released := 0 // the number of dependent jobs released so far
	for _, t := range due {
		if tx.StepDone() {
			break
		}
		if rsv, ok := reservations.Get(tx, t.id); ok {
			rsv.pay(tx)
			continue
		}
		j, ok := jobs.Get(tx, t.id)
		if !ok {
			s, isSweep := sweeps.Get(tx, t.id)
			if !isSweep {
				panic("job: something is due of a job that is not there")
			}
			s.step(tx)
			continue
		}
		if released == maxDue {
			break
		}
		if j.due != t.nanos { // an earlier job of this batch released or cancelled it
			continue
		}
		if j.state == ended && tx.Format >= 3 {
			if n := j.releaseDependents(tx, maxDue-released); n > 0 {
				released += n
				continue
			}
		}
		j.handleTimer(tx)
	}
	next := int64(0)
	for t := range timers.From(tx, timer{nanos: c.nextDue}) {
		next = t.nanos
		break
	}
	c = loadCounters(tx)
	c.nextDue = next
	c.put(tx)
	return true
}

// handleTimer performs the transition that is due when the job's timer fires.
func (j *record) handleTimer(tx *command.Tx) {
	q := mustQueue(tx, j.queue)
	switch {
	case j.state == ended:
		j.purge(tx, &q)
	case j.startBy <= tx.Time:
		j.endUnstarted(tx, &q)
	case j.submitterHasLeft(tx): // for example, a retry of a job that was running when the membership ended
		j.end(tx, &q, cancelled, reasonMembership)
	case j.state == waiting:
		j.wake(tx, &q)
	case j.state == ready:
		// The provider has not started this brokered job in time. If the job cannot move to another
		// provider, it stays and tries again later.
		o := mustOrder(tx, j.id)
		if !j.moveToNextProvider(tx, &q, o) {
			retryAt := tx.Time + max(int64(o.offer), defaultOfferSeconds)*second
			j.due = resetTimer(tx, j.id, j.due, min(j.startBy, retryAt))
			jobs.Put(tx.Tx, *j)
		}
	default:
		panic("job: nothing can be due of a job that is " + stateNames[j.state])
	}
	queues.Put(tx.Tx, q)
}

// purge deletes an ended job after its retention period. It waits another day if the job is unpaid, or
// is an array whose tasks are still stored.
func (j *record) purge(tx *command.Tx, q *queue) {
	if j.isUnpaid(tx) || j.isArray() && hasTasks(tx, j.id) {
		j.due = resetTimer(tx, j.id, j.due, tx.Time+day)
		jobs.Put(tx.Tx, *j)
		return
	}
	// Output and cost rows are deleted in batches. If some remain, continue in a second.
	if !forgetOutput(tx, j.id) || !forgetCosts(tx, j.id) {
		j.due = resetTimer(tx, j.id, j.due, tx.Time+second)
		jobs.Put(tx.Tx, *j)
		return
	}
	resetTimer(tx, j.id, j.due, 0)
	jobs.Delete(tx.Tx, j.id)
	orders.Delete(tx.Tx, j.id)
	if tx.Format >= 4 && transfersTable.Ref(tx, j.id) != nil {
		transfersTable.Delete(tx.Tx, j.id)
	}
	if j.isArray() {
		arrays.Delete(tx.Tx, j.id)
	}
	q.jobs[ended]--
	j.deleteReservationIfUnused(tx)
}

// isUnpaid reports whether the payment for the job was refused, and has yet to succeed.
func (j *record) isUnpaid(r kv.Reader) bool {
	rsv, _ := reservations.Get(r, j.reservation)
	return rsv.paymentFailed
}

// deleteReservationIfUnused deletes j's reservation if no stored job refers to it any more.
func (j *record) deleteReservationIfUnused(tx *command.Tx) {
	for range jobsByReservation.Scan(tx, j.reservation, nil, false) {
		return
	}
	reservations.Delete(tx.Tx, j.reservation)
}
