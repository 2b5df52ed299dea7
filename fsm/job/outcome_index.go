package job

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// This file maintains the index with which lists find ended jobs by their outcome. Only queries read it, so keeping
// it up to date costs no work, and a request that fitted its budget before format 10 still fits.
//
// There can be too many jobs to index during an upgrade. The index is therefore complete only from the first job that
// was created in format 10, and lists read the older jobs one by one until their retention ends.

// outcomeIndexFormat is the first format with the index.
const outcomeIndexFormat = 10

// jobOutcome has the outcome of an ended job, and the lists that show the job.
type jobOutcome struct {
	id      command.ID
	outcome outcome
	queue   uint64
	// array is set only for a task.
	array command.ID
	// submitter and project are unique ids. They are not set for a task, which their lists leave out.
	submitter, project uint64
}

func (o *jobOutcome) fields(f kv.Fields) kv.Fields {
	return f.With(o.id.Fields).Uint8((*uint8)(&o.outcome)).Uint(&o.queue).With(o.array.Fields).Uint(&o.submitter, &o.project)
}

// listKind says whose jobs a list shows. The numbers are stored.
type listKind uint8

const (
	queueList listKind = iota
	submitterList
	projectList
	arrayList
)

// outcomeKey selects the jobs of one list that have one outcome.
type outcomeKey struct {
	kind listKind
	// owner is the id of the array. For other lists, its Index is the queue's number, or the unique id of the submitter
	// or project.
	owner   command.ID
	outcome outcome
}

// AppendKey implements kv.Key.
func (k outcomeKey) AppendKey(b []byte) []byte {
	return append(k.owner.AppendKey(append(b, byte(k.kind))), byte(k.outcome))
}

func numberedOutcomeKey(kind listKind, owner uint64, result outcome) outcomeKey {
	return outcomeKey{kind, command.ID{Index: owner}, result}
}

// indexStart is a single row with the oldest job from which jobOutcomes is complete.
type indexStart struct{ job command.ID }

func (s *indexStart) fields(f kv.Fields) kv.Fields { return f.With(s.job.Fields) }

const indexStartKey = kv.StringKey("start")

var (
	jobOutcomes = kv.NewTable(&Schema, "job/outcome", (*jobOutcome).fields,
		func(o jobOutcome) command.ID { return o.id }, 0).Since(outcomeIndexFormat)

	outcomesByList = kv.NewIndex(&Schema, jobOutcomes, "job/outcome_by_list", func(o jobOutcome, add func(outcomeKey)) {
		add(numberedOutcomeKey(queueList, o.queue, o.outcome))
		if o.array != (command.ID{}) {
			add(outcomeKey{arrayList, o.array, o.outcome})
			return
		}
		add(numberedOutcomeKey(submitterList, o.submitter, o.outcome))
		if o.project != 0 {
			add(numberedOutcomeKey(projectList, o.project, o.outcome))
		}
	})

	outcomeIndexStart = kv.NewTable(&Schema, "job/outcome_start", (*indexStart).fields,
		func(indexStart) kv.StringKey { return indexStartKey }, kv.Resident).Since(outcomeIndexFormat)
)

func init() {
	orders.OnChange(startOutcomeIndex)
	jobs.OnChange(updateOutcomeIndex)
}

// startOutcomeIndex records the first job that is created in a format with the index.
func startOutcomeIndex(tx *kv.Tx, _ kv.RawKey, before, after *order) {
	if before == nil && outcomeIndexStart.Empty(tx) {
		kv.MeterOf(tx).Uncounted(func() { outcomeIndexStart.Put(tx, indexStart{after.id}) })
	}
}

// updateOutcomeIndex follows a job that ends, is retried, moves to another queue or is deleted.
func updateOutcomeIndex(tx *kv.Tx, _ kv.RawKey, before, after *record) {
	hadOutcome := before != nil && before.outcome != 0
	hasOutcome := after != nil && after.outcome != 0
	isUnchanged := hadOutcome && hasOutcome && before.outcome == after.outcome && before.queue == after.queue
	if isUnchanged || kv.FormatOf(tx) < outcomeIndexFormat {
		return
	}
	kv.MeterOf(tx).Uncounted(func() {
		if hadOutcome {
			jobOutcomes.Delete(tx, before.id)
		}
		if hasOutcome {
			jobOutcomes.Insert(tx, after.outcomeRow(tx))
		}
	})
}

func (j *record) outcomeRow(r kv.Reader) jobOutcome {
	row := jobOutcome{id: j.id, outcome: j.outcome, queue: j.queue}
	if j.isTask() {
		row.array = j.array
		return row
	}
	o := mustOrder(r, j.id)
	row.submitter = o.submitter.subject.NodeID
	row.project = o.projectNodeID
	return row
}
