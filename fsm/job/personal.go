package job

import (
	"strconv"
	"strings"

	"acquired/fsm/acl/past"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Personal exports and erases the personal data in jobs. Erasing a person deletes the contents and output
// of their jobs, but keeps each job's size, times and cost.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.For(orders, personal.Rule[order]{Kind: "jobs", Export: exportOrder, Erase: eraseOrder}),
	personal.For(jobs, personal.Rule[record]{Kind: "job output", Owns: ownsResult, Export: exportResult, Erase: eraseResult}),
	personal.For(outputParts, personal.Rule[part]{Kind: "job output", Owns: ownsPart, Export: exportPart, Erase: erasePart}),
	personal.For(workers, personal.Rule[worker]{Kind: "workers", Erase: eraseWorker}),
	personal.Named("jobs", submitterQueues),
	personal.For(reservations, personal.Rule[reservation]{Kind: "payments", Export: exportReservation}),
	personal.Skip(readyJobs, timers, dependents, sweeps, reservationCosts, remainders, jobOutcomes, outcomeIndexStart, numberSequences),
}}

func isSubmitter(r kv.Reader, p *personal.Person, job command.ID) bool {
	o := orders.Ref(r, job)
	return o != nil && o.submitter.subject.NodeID == p.ID
}

// exportOrder leaves out the values of the environment, which are often secrets.
func exportOrder(r kv.Reader, _ *personal.Person, o *order, out *personal.Record) {
	j, _ := jobs.Get(r, o.id)
	out.Message(describe(r, past.AllNames(r), &j, o, jobAccess{status: true, costs: true}, nil))
	out.Text("command", o.command...).Text("script", string(o.script)).Text("payload", string(o.payload))
	out.Text("directory", o.directory).Text("image", o.image).Text("input", o.inputs...)
	for _, t := range o.tags {
		out.Text("tag", t.key+"="+t.value)
	}
	for _, variable := range o.environment {
		out.Text("environment", variable.key)
	}
}

// eraseOrder clears the contents of a job that the person submitted. In another submitter's job, it only
// scrubs the labels, and only if the job has ended.
func eraseOrder(tx *command.Tx, p *personal.Person, o *order) bool {
	j, _ := jobs.Get(tx, o.id)
	if o.submitter.subject.NodeID != p.ID {
		if j.state == ended {
			o.scrubLabels(p, j.submitted)
		}
		return true
	}
	o.submitter.principal, o.submitter.scopes = p.AliasOf(o.submitter.principal), nil
	o.name, o.directory, o.image = "", "", ""
	o.tags, o.command, o.environment, o.payload, o.script = nil, nil, nil, nil, nil
	o.files = files{}
	if j.state != ended {
		// The per-user limits read an unfinished job's size from its order. Delete the record to subtract the old
		// size, and reinsert it after the change to add the new size.
		jobs.Delete(tx.Tx, j.id)
		orders.Put(tx.Tx, *o)
		jobs.Insert(tx.Tx, j)
	}
	return true
}

// scrubLabels removes mentions of a person from the name and tag values of another submitter's job. The
// command and script stay intact, because the job can still be retried.
func (o *order) scrubLabels(p *personal.Person, submitted int64) {
	p.ScrubAll(submitted, &o.name)
	for i := range o.tags {
		p.ScrubAll(submitted, &o.tags[i].value)
	}
}

// wasErased reports whether an erasure has replaced the person's name with an alias. An alias consists of
// personal.AliasPrefix and the person's unique id (NodeID), possibly followed by "~" characters.
func (p *person) wasErased(tx *command.Tx) bool {
	id, isAlias := strings.CutPrefix(p.principal.Base(), personal.AliasPrefix)
	return isAlias && tx.Format >= personal.Format && strings.TrimRight(id, "~") == strconv.FormatUint(p.subject.NodeID, 10) && p.isGone(tx)
}

func (j *record) dropResult() {
	j.result, j.log, j.stderrTail, j.stdoutTail = nil, "", "", ""
	j.report.losses, j.report.divertedTo = nil, ""
}

func ownsResult(r kv.Reader, p *personal.Person, j *record) bool {
	hasResult := len(j.result) > 0 || j.log != "" || j.stderrTail != "" || j.stdoutTail != ""
	return (hasResult || j.report.exists) && isSubmitter(r, p, j.id)
}

// exportResult exports the result of a job that the person submitted. It skips jobs that the person only
// ran as a worker.
func exportResult(r kv.Reader, p *personal.Person, j *record, out *personal.Record) {
	if ownsResult(r, p, j) {
		out.Text("job", j.id.String()).Text("result", string(j.result)).Text("log", j.log).Text("tail", j.stderrTail).Text("output", j.stdoutTail)
		out.Text("not_stored", j.report.losses...).Text("diverted_to", j.report.divertedTo)
		out.Number("peak_memory_bytes", j.report.peakMemory).Number("cpu_microseconds", j.report.cpuMicros)
	}
}

func eraseResult(tx *command.Tx, p *personal.Person, j *record) bool {
	if isSubmitter(tx, p, j.id) {
		j.dropResult()
	}
	p.ScrubAll(j.ended, &j.stderrTail, &j.report.divertedTo)
	for i := range j.report.losses {
		p.ScrubAll(j.ended, &j.report.losses[i])
	}
	if j.host != "" && j.worker.subject.NodeID == p.ID {
		j.host = p.ScrubOwn(j.host)
	}
	return true
}

func ownsPart(r kv.Reader, p *personal.Person, chunk *part) bool {
	return len(chunk.data) > 0 && isSubmitter(r, p, chunk.job)
}

func exportPart(_ kv.Reader, _ *personal.Person, chunk *part, out *personal.Record) {
	out.Text("job", chunk.job.String()).Text("text", string(chunk.data))
}

func erasePart(tx *command.Tx, p *personal.Person, chunk *part) bool {
	if ownsPart(tx, p, chunk) {
		o := outputOf(tx, chunk.job)
		o.bytes -= uint64(len(chunk.data))
		outputs.Put(tx.Tx, o)
		chunk.data = nil
	}
	return true
}

func exportReservation(_ kv.Reader, _ *personal.Person, rsv *reservation, out *personal.Record) {
	out.Text("for", "jobs").Path("project", rsv.project).Path("account", rsv.payer)
	out.Text("held", rsv.held.Format(rsv.scale)).Text("paid", rsv.paid.Format(rsv.scale)).Text("asset", rsv.asset)
}

func eraseWorker(_ *command.Tx, p *personal.Person, w *worker) bool {
	if w.who.subject.NodeID == p.ID {
		w.host, w.fault = p.ScrubOwn(w.host), p.ScrubOwn(w.fault)
	}
	return true
}
