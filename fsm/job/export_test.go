package job

import (
	"cmp"
	"fmt"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
)

// Next returns the id of the job that a worker would take from the queue, or "".
func Next(v *command.ReadView, worker uint64, cores uint64, of string) string {
	w, _ := workers.Get(v, numberKey(worker))
	q, err := findQueue(v, of)
	if err != nil {
		panic(err)
	}
	if f, ok := newChooser(v, v.Time, &w, size{cores: cores}).next(&q); ok {
		return f.job.String()
	}
	return ""
}

// Naive is a reference implementation of Next. It sorts all jobs in the order that ready_queue.go describes.
func Naive(v *command.ReadView, worker uint64, cores uint64, of string) string {
	w, _ := workers.Get(v, numberKey(worker))
	q, err := findQueue(v, of)
	if err != nil {
		panic(err)
	}
	type candidate struct {
		id       command.ID
		share    share
		priority uint8
		turn     uint64
	}
	var all []candidate
	for j := range jobs.All(v) {
		o := mustOrder(v, j.id)
		if j.state != ready || j.queue != q.number || q.paused || o.cores > cores ||
			!w.certifiedLevels(v, v.Time).Reaches(o.requiredLevels(v, &q)) || !o.submitter.maySubmit(v, v.Time, &q, &o.requirements) {
			continue
		}
		s, _ := sharesByName.Find(v, shareName{j.queue, j.share})
		class, _ := jobClassesByNumber.Find(v, numberKey(j.class))
		all = append(all, candidate{j.id, s, o.priority, mustSubmitterQueue(v, class.submitterQueue).turn})
	}
	if len(all) == 0 {
		return ""
	}
	slices.SortFunc(all, func(a, b candidate) int {
		x, y := a.share.used.dividedBy(a.share.weight), b.share.used.dividedBy(b.share.weight)
		return cmp.Or(
			cmp.Compare(x.exponent, y.exponent), cmp.Compare(x.mantissa, y.mantissa), cmp.Compare(a.share.name, b.share.name),
			cmp.Compare(a.turn, b.turn), cmp.Compare(b.priority, a.priority),
			cmp.Compare(a.id.Index, b.id.Index), cmp.Compare(a.id.Counter, b.id.Counter),
		)
	})
	return all[0].id.String()
}

// NumberAfter returns the number that a new job would get if the sequence stood at last.
func NumberAfter(v *command.ReadView, last uint64) uint32 {
	trial := v.Trial(numberFormat)
	numberSequences.Put(trial.Tx, numberSequence{last})
	return nextNumber(trial)
}

// CountTabCosts returns the number of rows of reservationCosts.
func CountTabCosts(v *command.ReadView) int { return len(slices.Collect(reservationCosts.All(v))) }

// Check recomputes the stored counters, and returns the first inconsistency.
func Check(v *command.ReadView) error {
	counts, inLanes, runCount := make(map[uint64]*[states]uint64), make(map[uint64]uint64), uint64(0)
	open := make(map[command.ID]uint64)
	most := make(map[command.ID]money.Amount)
	for q := range queues.All(v) {
		counts[q.number] = new([states]uint64)
	}
	numbered := make(map[uint32]bool)
	for o := range orders.All(v) {
		if o.number != 0 && numbered[o.number] {
			return fmt.Errorf("job %s shares its number %d", o.id.String(), o.number)
		}
		numbered[o.number] = true
	}
	for j := range jobs.All(v) {
		counts[j.queue][j.state]++
		_, runs := runs.Get(v, j.id)
		if runs != (j.state == running) {
			return fmt.Errorf("job %s is %s, and it has a run: %v", j.id.String(), stateNames[j.state], runs)
		}
		if runs {
			runCount++
		}
		if _, placed := readyJobs.Get(v, readyJob{j.class, j.id}); placed != (j.state == ready) {
			return fmt.Errorf("job %s is %s, and it has a place: %v", j.id.String(), stateNames[j.state], placed)
		}
		if err := j.checkOutcomeIndex(v); err != nil {
			return err
		}
		if j.state == ready {
			inLanes[j.class]++
		}
		if _, due := timers.Get(v, timer{j.due, j.id}); due != (j.due != 0) || due == (j.state == running || j.state == waiting && j.reason == reasonTasks) {
			return fmt.Errorf("job %s is %s, and something is due of it at %d: %v", j.id.String(), stateNames[j.state], j.due, due)
		}
		if j.isArray() {
			a := mustArray(v, j.id)
			if err := a.check(v, &j); err != nil {
				return err
			}
			if a.pending > 0 {
				reserved, _ := multiply(j.maxRunCost, a.pending)
				open[j.reservation]++
				most[j.reservation], _ = most[j.reservation].Add(reserved)
			}
		} else if j.state != ended && j.reservation != (command.ID{}) {
			open[j.reservation]++
			if !j.unfunded {
				most[j.reservation], _ = most[j.reservation].Add(j.maxRunCost)
			}
		}
	}
	for row := range jobOutcomes.All(v) {
		if jobs.Ref(v, row.id) == nil {
			return fmt.Errorf("the index of outcomes has the deleted job %s", row.id.String())
		}
	}
	for q := range queues.All(v) {
		if q.jobs != *counts[q.number] {
			return fmt.Errorf("%s has %v jobs, and counts %v", q.path, *counts[q.number], q.jobs)
		}
	}
	lanesFound, lanesOfBenches, benchesFound, benchesOfShares, sharesFound := uint64(0), uint64(0), uint64(0), uint64(0), uint64(0)
	for class := range jobClasses.All(v) {
		lanesFound++
		if class.jobs != inLanes[class.number] || class.jobs == 0 {
			return fmt.Errorf("lane %d has %d jobs, and counts %d", class.number, inLanes[class.number], class.jobs)
		}
		for entry := range readyJobs.From(v, readyJob{class.number, command.ID{}}) {
			if entry.job != class.first {
				return fmt.Errorf("the first job of lane %d is %s, not %s", class.number, entry.job.String(), class.first.String())
			}
			break
		}
	}
	for s := range shares.All(v) {
		sharesFound++
		benchesOfShares += s.submitterQueues
	}
	for sq := range submitterQueues.All(v) {
		benchesFound++
		lanesOfBenches += sq.classes
	}
	c := loadCounters(v)
	if c.classes != lanesFound || c.classes != lanesOfBenches || benchesFound != benchesOfShares || c.shares != sharesFound || c.runs != runCount {
		return fmt.Errorf("there are %d lanes, %d of benches, %d benches, %d of shares, %d shares and %d runs, and %+v counts them",
			lanesFound, lanesOfBenches, benchesFound, benchesOfShares, sharesFound, runCount, c)
	}
	for rsv := range reservations.All(v) {
		need, err := rsv.requiredHold()
		switch {
		case err != nil:
			return err
		case rsv.openJobs != open[rsv.id] || rsv.maxRemaining != most[rsv.id]:
			return fmt.Errorf("%s has %d open jobs that cost %v at most, and counts %d and %v", rsv.holdName(), open[rsv.id], most[rsv.id], rsv.openJobs, rsv.maxRemaining)
		case rsv.openJobs > 0 && need != rsv.held:
			return fmt.Errorf("%s holds %v, and needs %v", rsv.holdName(), rsv.held, need)
		case rsv.openJobs == 0 && !rsv.paymentFailed && !rsv.held.IsZero():
			return fmt.Errorf("%s is paid, and holds %v", rsv.holdName(), rsv.held)
		}
	}
	return nil
}

// checkOutcomeIndex compares a job with its row in the index of outcomes. Only a job of an older format may lack one.
func (j *record) checkOutcomeIndex(v *command.ReadView) error {
	row, isIndexed := jobOutcomes.Get(v, j.id)
	start, hasStarted := outcomeIndexStart.Get(v, indexStartKey)
	mustBeIndexed := j.state == ended && hasStarted && !j.id.Before(start.job)
	if isIndexed && (j.state != ended || row != j.outcomeRow(v)) || !isIndexed && mustBeIndexed {
		return fmt.Errorf("job %s is %s %s, and the index of outcomes has %+v", j.id.String(), stateNames[j.state], outcomeNames[j.outcome], row)
	}
	return nil
}

// check counts the unfinished tasks of an array again.
func (a *array) check(v *command.ReadView, j *record) error {
	o := mustOrder(v, j.id)
	indexes, _ := parseIndexes(o.indexes)
	found := [states]uint64{ended: a.tasks[ended]}
	var classes [parkedTasks + 1]uint64
	for order := range tasksByArray.Scan(v, a.id, nil, false) {
		if task, _ := jobs.Get(v, order.id); task.state != ended {
			found[task.state]++
			classes[task.taskCategory()]++
		}
	}
	active := classes[activeTasks]
	unfinished := a.pending + found[waiting] + found[ready] + found[running]
	total := unfinished + a.outcomes[succeeded] + a.outcomes[failed] + a.outcomes[cancelled] + a.outcomes[expired]
	stuck := j.state == waiting && j.reason == reasonTasks && active == 0 && (a.parked == 0 || a.pending+classes[heldTasks] > 0)
	if found != a.tasks || active != a.active || classes[parkedTasks] != a.parked || active > indexes.atOnce || total != indexes.count() || (unfinished == 0) != (j.state == ended) || stuck {
		return fmt.Errorf("array %s is %s with %v tasks, %d of them active, and counts %+v", a.id.String(), stateNames[j.state], found, active, *a)
	}
	return nil
}
