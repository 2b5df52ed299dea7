package job

import (
	"cmp"
	"crypto/sha256"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/userlimit"
)

// The per-user limits of the package. The limits on jobs and their output apply to the submitter.
var (
	jobLimit = userlimit.Define(userlimit.Limit{
		Name: "jobs", What: "unfinished jobs", Default: 1_000_000,
		Remedy: "wait for jobs to end, cancel some, or submit them as an array",
	})
	jobBytesLimit = userlimit.Define(userlimit.Limit{
		Name: "job-bytes", What: "bytes in unfinished jobs", Default: 1 << 30,
		Remedy: "wait for jobs to end, cancel some, or pass large inputs as files",
	})
	storedBytesLimit = userlimit.Define(userlimit.Limit{
		Name: "stored-job-bytes", What: "bytes in unfinished and ended jobs", Default: 16 << 30,
		Remedy: "wait until ended jobs pass the retention of their queue",
	})
	// classLimit bounds the job classes that a submitter can have, now or when waiting jobs become ready.
	classLimit = userlimit.Define(userlimit.Limit{
		Name: "job-classes", What: "combinations of queue, project, size and priority in unfinished jobs", Default: MaxLanes / 8,
		Remedy: "wait for jobs to end, or use fewer different sizes",
	})
	runningLimit = userlimit.Define(userlimit.Limit{
		Name: "running-jobs", What: "running jobs", Default: MaxRuns / 2,
		Remedy: "wait for jobs to end",
	})
	outputLimit = userlimit.Define(userlimit.Limit{
		Name: "job-output-bytes", What: "bytes of live job output", Default: 4 << 30,
		Remedy: "write output to a drive, wait until ended jobs pass the retention of their queue",
	})
	workerLimit = userlimit.Define(userlimit.Limit{
		Name: "workers", What: "workers", Default: MaxWorkers / 2,
		Remedy: "stop some workers",
	})
	queueLimit = userlimit.Define(userlimit.Limit{
		Name: "queues", What: "queues", Default: MaxQueues / 4,
		Remedy: "remove some queues",
	})
)

func init() {
	userlimit.Count(orders, userlimit.Meter[order]{Uses: orderUses})
	userlimit.Count(jobs, userlimit.Meter[record]{Uses: jobUses, Same: countsSame})
	userlimit.Count(outputs, userlimit.Meter[output]{Uses: outputUses})
	userlimit.Count(workers, userlimit.Meter[worker]{Uses: workerUses})
}

// user returns the user whose limits apply to the person. Operators have no limits, and get the zero
// value.
func (p *person) user() userlimit.User {
	if p.operator {
		return userlimit.User{}
	}
	return userlimit.User{Path: p.principal, NodeID: p.subject.NodeID}
}

// currentUser is like user, but follows renames, so that error messages show the current name.
func (p *person) currentUser(r kv.Reader) userlimit.User {
	u := p.user()
	if !p.operator {
		u.Path = p.currentPath(r)
	}
	return u
}

// recordOverhead approximates the bytes of a job's record and index entries.
const recordOverhead = 256

// countedBytes returns the job's size for the byte limits. It omits the queue's path, so that the size
// stays the same when a brokered job moves.
func (o *order) countedBytes() uint64 {
	bytes := recordOverhead + len(o.payload) + len(o.script) + len(o.name) + len(o.indexes) + len(o.directory) + len(o.image)
	for _, word := range o.command {
		bytes += len(word) + 1
	}
	for _, tags := range [][]tag{o.environment, o.tags} {
		for _, t := range tags {
			bytes += len(t.key) + len(t.value) + 2
		}
	}
	rest := kv.Append(kv.Append(kv.Append(nil, o.files.fields), o.requirements.fields), o.submitter.fields)
	return uint64(bytes + len(rest))
}

func orderUses(_ kv.Reader, o *order) (userlimit.User, []userlimit.Use) {
	return o.submitter.user(), []userlimit.Use{{Limit: storedBytesLimit, Amount: o.countedBytes()}}
}

// jobUses returns the amounts that a job counts against its submitter's limits. An array counts as one
// job, and its tasks count only against runningLimit.
func jobUses(r kv.Reader, j *record) (userlimit.User, []userlimit.Use) {
	if j.state == ended || j.isTask() && j.state != running {
		return userlimit.User{}, nil
	}
	o := mustOrder(r, j.id)
	if o.submitter.operator {
		return userlimit.User{}, nil
	}
	uses := make([]userlimit.Use, 0, 4)
	if j.state == running {
		uses = append(uses, userlimit.Use{Limit: runningLimit, Amount: 1})
	}
	if !j.isTask() {
		uses = append(uses,
			userlimit.Use{Limit: jobLimit, Amount: 1},
			userlimit.Use{Limit: jobBytesLimit, Amount: o.countedBytes()},
			userlimit.Use{Limit: classLimit, Amount: 1, Class: j.classDigest(&o)})
	}
	return o.submitter.user(), uses
}

// classDigest identifies the job's class for classLimit. Unlike jobClass, it ignores time limits and partners.
func (j *record) classDigest(o *order) string {
	sq := submitterQueue{queue: j.queue, share: j.share, priority: o.priority, submitter: o.submitter}
	sum := sha256.Sum256(kv.Append(sq.name(), o.requirements.fields))
	return string(sum[:16])
}

// countsSame reports whether an update of a record leaves the result of jobUses unchanged.
func countsSame(before, after *record) bool {
	return (before.state == ended) == (after.state == ended) && (before.state == running) == (after.state == running) &&
		before.queue == after.queue && before.share == after.share
}

func outputUses(r kv.Reader, out *output) (userlimit.User, []userlimit.Use) {
	if out.bytes == 0 {
		return userlimit.User{}, nil
	}
	o := mustOrder(r, out.job)
	return o.submitter.user(), []userlimit.Use{{Limit: outputLimit, Amount: out.bytes}}
}

func workerUses(_ kv.Reader, w *worker) (userlimit.User, []userlimit.Use) {
	return w.who.user(), []userlimit.Use{{Limit: workerLimit, Amount: 1}}
}

// checkUnfinished returns an error if the person's unfinished jobs exceed a limit on their number, bytes
// or classes.
func (p *person) checkUnfinished(tx *command.Tx) error {
	u := p.currentUser(tx)
	return cmp.Or(jobLimit.Check(tx, u), jobBytesLimit.Check(tx, u), classLimit.Check(tx, u))
}

// checkSubmitted refuses new jobs of the caller that exceed a limit.
func checkSubmitted(tx *command.Tx) error {
	who := personOf(tx, &tx.Caller)
	return cmp.Or(who.checkUnfinished(tx), storedBytesLimit.Check(tx, who.user()))
}

// checkOutputRoom refuses further output once the job's submitter has reached outputLimit. It ignores the
// size of the new part, so the last accepted part can overshoot the limit.
func checkOutputRoom(tx *command.Tx, job command.ID) error {
	if tx.Format < userlimit.Format {
		return nil
	}
	o := mustOrder(tx, job)
	return outputLimit.CheckRoom(tx, o.submitter.currentUser(tx))
}
