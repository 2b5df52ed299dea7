package job

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
)

// A job array runs the same command once for each task number. The array is a job that never runs itself.
// Its tasks are ordinary jobs, which it creates shortly before they can start, so a million tasks need only
// one record until then. The money for all tasks is held from the start, in a reservation that they share.

// readyTasks is how many tasks of an array are kept ready for workers.
const readyTasks = MaxTaken

// maxParked limits the parked tasks of an array (those that wait for funds) while other tasks have yet to be
// created. No task is created once MaxAtOnce are active or parked, which bounds the work of a cancellation.
const maxParked = MaxAtOnce / 2

// array tracks the progress of an array's tasks. It has the same id as the array's job.
type array struct {
	id command.ID
	// created counts the tasks created so far, and pending those still to be created.
	created, pending uint64
	// active and parked count the tasks in the categories activeTasks and parkedTasks.
	active, parked uint64
	// tasks counts the created tasks by state. outcomes counts the ended tasks, including those that were
	// dropped before they were created.
	tasks    [states]uint64
	outcomes [len(outcomeNames)]uint64
	// cost and usedMillis are the totals of all runs. The cost is in parts: see partsPerMinorUnit.
	cost       money.Amount
	usedMillis uint64
	started    int64 // when the first task started
	// reason explains why the array was stopped.
	reason string
	// peakMemory and cpuMicros are the highest that any run has reported. Since format 9.
	peakMemory, cpuMicros uint64
}

func (a *array) fields(f kv.Fields) kv.Fields {
	f = f.With(a.id.Fields).Uint(&a.created, &a.pending, &a.active)
	f = f.Uint(&a.tasks[waiting], &a.tasks[ready], &a.tasks[running], &a.tasks[ended])
	f = f.Uint(&a.outcomes[succeeded], &a.outcomes[failed], &a.outcomes[cancelled], &a.outcomes[expired])
	f = f.Amount(&a.cost).Uint(&a.usedMillis).Int(&a.started).Text(&a.reason)
	if f.End(a.parked == 0 && !a.isMeasured()) {
		return f
	}
	f = f.Uint(&a.parked)
	if f.End(!a.isMeasured()) {
		return f
	}
	return f.Uint(&a.peakMemory, &a.cpuMicros)
}

// numberedKey identifies a numbered item of a job: a task, a category of tasks, or a part of its output.
type numberedKey struct {
	job command.ID
	n   uint64
}

// AppendKey implements kv.Key.
func (k numberedKey) AppendKey(b []byte) []byte { return kv.AppendUint64Key(k.job.AppendKey(b), k.n) }

// The categories of unfinished tasks. The numbers are stored.
const (
	activeTasks = 0 // count towards the array's concurrency limit
	heldTasks   = 1 // are funded for another run, and wait for a slot under that limit
	parkedTasks = 2 // wait for funds, without occupying a slot
)

var (
	arrays = kv.NewTable(&Schema, "job/array", (*array).fields, func(a array) command.ID { return a.id }, 0)

	tasksByArray = kv.NewIndex(&Schema, orders, "job/task_by_array", func(o order, add func(command.ID)) {
		if o.isTask() {
			add(o.array)
		}
	})

	tasksByNumber = kv.NewIndex(&Schema, orders, "job/task_by_number", func(o order, add func(numberedKey)) {
		if o.isTask() {
			add(numberedKey{o.array, o.task})
		}
	})

	unfinishedTasks = kv.NewIndex(&Schema, jobs, "job/unfinished_task", func(j record, add func(numberedKey)) {
		if j.isTask() && j.state != ended {
			add(numberedKey{j.array, j.taskCategory()})
		}
	})
)

func (o *order) isTask() bool   { return o.array != command.ID{} }
func (j *record) isArray() bool { return j.array == j.id }
func (j *record) isTask() bool  { return j.array != command.ID{} && j.array != j.id }

// taskCategory returns the category of an unfinished task.
func (j *record) taskCategory() uint64 {
	switch {
	case j.parked:
		return parkedTasks
	case j.state == waiting && j.reason == reasonArray:
		return heldTasks
	}
	return activeTasks
}

// count returns the number of tasks of an array, or 1 for any other job.
func (o *order) count() uint64 {
	if o.indexes == "" {
		return 1
	}
	indexes, _ := parseIndexes(o.indexes)
	return indexes.count()
}

func mustArray(r kv.Reader, id command.ID) array {
	a, ok := arrays.Get(r, id)
	if !ok {
		panic("job: a task of an array that does not exist")
	}
	return a
}

func changeArray(tx *command.Tx, id command.ID, change func(*array)) {
	a := mustArray(tx, id)
	change(&a)
	arrays.Put(tx.Tx, a)
}

// multiply returns a × n. ok is false on overflow.
func multiply(a money.Amount, n uint64) (product money.Amount, ok bool) {
	p := new(big.Int).Mul(a.Big(), new(big.Int).SetUint64(n))
	if p.BitLen() > 128 {
		return product, false
	}
	return money.FromBig(p), true
}

// openArray lets an array create its tasks, once its start time and dependencies allow.
func (j *record) openArray(tx *command.Tx, q *queue) {
	j.setState(tx, q, waiting)
	j.reason = reasonTasks
	j.due = resetTimer(tx, j.id, j.due, 0)
	jobs.Put(tx.Tx, *j)
	advanceArray(tx, q, j.id)
}

// advanceArray makes more tasks ready, up to readyTasks and the array's concurrency limit. Held tasks go
// before new ones. Once all tasks have ended, it ends the array.
func advanceArray(tx *command.Tx, q *queue, id command.ID) {
	a := mustArray(tx, id)
	if a.pending == 0 && a.tasks[ended] == a.created {
		if j, _ := jobs.Get(tx, id); j.state != ended {
			result, reason := a.outcome()
			j.finish(tx, q, result, reason)
		}
		return
	}
	// Every created task that is not ended, active or parked is held.
	hasHeldTasks := a.tasks[ended]+a.active+a.parked != a.created
	hasMoreTasks := a.pending > 0 || hasHeldTasks
	if a.tasks[ready] >= readyTasks || !hasMoreTasks {
		return
	}
	j, _ := jobs.Get(tx, id)
	if j.doubtful { // on hold after a restore
		return
	}
	o := mustOrder(tx, id)
	indexes, _ := parseIndexes(o.indexes)
	for a.active < indexes.atOnce && a.tasks[ready] < readyTasks {
		task, ok := firstHeld(tx, id)
		if !ok {
			if a.pending == 0 || a.active+a.parked >= MaxAtOnce {
				return
			}
			task = j.createTask(tx, q, &o, indexes.at(a.created))
		}
		changeArray(tx, id, func(a *array) { a.active++ })
		taskOrder := mustOrder(tx, task.id)
		task.makeReady(tx, q, &taskOrder)
		a = mustArray(tx, id) // the counts have changed
	}
}

// firstHeld returns the oldest held task of an array.
func firstHeld(r kv.Reader, id command.ID) (task record, ok bool) {
	for task := range unfinishedTasks.Scan(r, numberedKey{id, heldTasks}, nil, false) {
		return task, true
	}
	return task, false
}

// createTask creates the next task of the array j, and returns its record for the caller to store. The
// command and files are not copied: they stay in parent, the array's order.
func (j *record) createTask(tx *command.Tx, q *queue, parent *order, number uint64) record {
	id := tx.NewID()
	orders.Insert(tx.Tx, order{
		id: id, number: nextNumber(tx), array: j.id, task: number,
		submitter: parent.submitter, limitedKey: parent.limitedKey,
		queue: parent.queue, requirements: parent.requirements, limitMillis: parent.limitMillis,
		priority: parent.priority, tries: parent.tries, failWhenLost: parent.failWhenLost,
		payer: parent.payer, projectNodeID: parent.projectNodeID,
	})
	task := record{
		id: id, array: j.id, queue: j.queue, share: j.share,
		price: j.price, reservation: j.reservation, payer: j.payer, maxRunCost: j.maxRunCost,
		submitted: j.submitted, startBy: cmp.Or(parent.startBy, tx.Time+defaultStartWindow),
	}
	if tx.Format >= 4 && parent.startBy != 0 { // a retry of the array sets a new deadline
		task.startBy = max(parent.startBy, j.startBy)
	}
	q.jobs[waiting]++
	a := mustArray(tx, j.id)
	a.created++
	a.pending--
	a.tasks[waiting]++
	arrays.Put(tx.Tx, a)
	// The array counts as one open job of its reservation, and its last task takes over that count.
	if j.reservation != (command.ID{}) && a.pending > 0 {
		rsv := mustReservation(tx, j.reservation)
		rsv.openJobs++
		reservations.Put(tx.Tx, rsv)
	}
	return task
}

// park makes an active task wait for funds, and frees its slot for another task. The task fails instead
// if that would exceed maxParked.
func (j *record) park(tx *command.Tx, q *queue, until int64) {
	if a := mustArray(tx, j.array); a.parked >= maxParked && a.pending > 0 {
		j.end(tx, q, failed, reasonFunds)
		return
	}
	j.parked = true
	j.wait(tx, q, until, reasonFunds)
	changeArray(tx, j.array, func(a *array) {
		a.active--
		a.parked++
	})
	advanceArray(tx, q, j.array)
}

// unpark turns a parked task that is now funded into a held task, which runs when a slot is free.
func (j *record) unpark(tx *command.Tx, q *queue) {
	j.parked = false
	j.extendDeadline(tx, tx.Time)
	j.wait(tx, q, j.startBy, reasonArray)
	changeArray(tx, j.array, func(a *array) { a.parked-- })
	advanceArray(tx, q, j.array)
}

// taskEnded updates the array after its task j has ended. category is the one that the task was in.
func (j *record) taskEnded(tx *command.Tx, q *queue, category uint64) {
	changeArray(tx, j.array, func(a *array) {
		a.outcomes[j.outcome]++
		switch category {
		case activeTasks:
			a.active--
		case parkedTasks:
			a.parked--
		}
	})
	if j.outcome == expired && category != parkedTasks { // the remaining tasks would wait just as long
		dropPending(tx, j.array, expired, reasonLate)
	}
	advanceArray(tx, q, j.array)
}

// dropPending counts the tasks that were not created yet as ended, and releases their money.
func dropPending(tx *command.Tx, id command.ID, result outcome, reason string) {
	a := mustArray(tx, id)
	pending := a.pending
	a.outcomes[result] += pending
	a.pending = 0
	a.reason = reason
	arrays.Put(tx.Tx, a)
	if j, _ := jobs.Get(tx, id); pending > 0 && j.reservation != (command.ID{}) {
		rsv := mustReservation(tx, j.reservation)
		reserved, _ := multiply(j.maxRunCost, pending)
		rsv.maxRemaining = mustSubtract(rsv.maxRemaining, reserved)
		rsv.openJobs--
		rsv.settle(tx)
	}
}

// stopArray drops an array's pending tasks, and cancels the unfinished ones. The array itself ends when
// its running tasks have ended.
func (j *record) stopArray(tx *command.Tx, q *queue, result outcome, reason string) {
	j.reason = reasonTasks
	j.due = resetTimer(tx, j.id, j.due, 0)
	jobs.Put(tx.Tx, *j)
	dropPending(tx, j.id, result, reason)
	// Held tasks go first, because ending an active task would make a held one ready.
	categories := []uint64{heldTasks, activeTasks}
	if tx.Format >= 4 {
		categories = append(categories, parkedTasks)
	}
	for _, category := range categories {
		tasks := slices.Collect(unfinishedTasks.Scan(tx, numberedKey{j.id, category}, nil, false))
		for _, task := range tasks {
			if task.state == running && reason == reasonMembership {
				continue // a former project member's running tasks may finish
			}
			task.stop(tx, q, reason)
		}
	}
	advanceArray(tx, q, j.id)
}

// retryTask lets an ended task run again when a slot is free, and reopens its array.
func (j *record) retryTask(tx *command.Tx, q *queue, previous outcome) {
	changeArray(tx, j.array, func(a *array) {
		a.outcomes[previous]--
		a.reason = ""
	})
	j.wait(tx, q, j.startBy, reasonArray)
	parent, _ := jobs.Get(tx, j.array)
	parent.outcome, parent.ended = 0, 0
	parent.openArray(tx, q)
}

// canRestart reports whether an array can be retried as a whole, because it has never created a task.
func (j *record) canRestart(tx *command.Tx) bool {
	return tx.Format >= 4 && mustArray(tx, j.id).created == 0
}

// outcome returns how the array ended. It succeeds only if all of its tasks do.
func (a *array) outcome() (result outcome, reason string) {
	switch {
	case a.outcomes[failed] > 0:
		return failed, reasonTasks
	case a.outcomes[cancelled] > 0:
		return cancelled, cmp.Or(a.reason, reasonCancelled)
	case a.outcomes[expired] > 0:
		return expired, reasonLate
	}
	return succeeded, ""
}

// shownState returns the state that users see. For an array, it is the first of running, ready and
// waiting that one of its tasks has.
func (j *record) shownState(r kv.Reader) state {
	if !j.isArray() {
		return j.state
	}
	a := mustArray(r, j.id)
	return j.stateWith(&a)
}

// stateWith is shownState for a given array, which is nil for any other job.
func (j *record) stateWith(a *array) state {
	for _, s := range []state{running, ready} {
		if a != nil && a.tasks[s] > 0 {
			return s
		}
	}
	return j.state
}

func (a *array) describe() *pb.JobTasks {
	return &pb.JobTasks{
		Waiting: a.pending + a.tasks[waiting], Ready: a.tasks[ready], Running: a.tasks[running],
		Succeeded: a.outcomes[succeeded], Failed: a.outcomes[failed], Cancelled: a.outcomes[cancelled], Expired: a.outcomes[expired],
	}
}

// hasTasks reports whether any task of the array is still stored.
func hasTasks(r kv.Reader, id command.ID) bool {
	for range tasksByArray.Scan(r, id, nil, true) {
		return true
	}
	return false
}
