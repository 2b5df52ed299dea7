package job

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
)

// numberKey is the key type for numeric ids, such as those of queues and workers.
type numberKey = kv.Uint64Key

// bytesKey is a variable-length key.
type bytesKey []byte

// AppendKey implements kv.Key. The length comes first, so that no key is a prefix of another.
func (k bytesKey) AppendKey(b []byte) []byte { return kv.AppendString(b, []byte(k)) }

// order is a job as its submitter requested it. The job's progress is in the record with the same id.
// An order changes only when a brokered job moves to another queue, or personal data is erased.
type order struct {
	id        command.ID
	submitter person
	queue     path.Path
	requirements
	name string
	// limitMillis is the time limit of each run.
	limitMillis uint64
	priority    uint8
	// tries is the number of failed runs after which the job fails.
	tries uint8
	// failWhenLost fails the job if its worker is lost, instead of running it again.
	failWhenLost bool
	// payer is the account that the submitter chose. If it is empty, the project's funds pay.
	payer path.Path
	// startAfter and startBy are the earliest and latest start time, or 0 if not requested.
	startAfter, startBy int64
	tags                []tag
	command             []string
	environment         []tag
	payload             []byte
	// projectNodeID is the project's unique id. It is 0 in orders from before format 3.
	projectNodeID uint64
	// indexes lists the task numbers of an array, such as "1-500%20". It is empty for other jobs.
	indexes string
	after   []dependency
	// The script to run, its working directory and its container image. Each is optional.
	script           []byte
	directory, image string
	files
	brokering
	// tried lists the queues that a brokered job has already left.
	tried []uint64
	// notify asks for a notification when the job ends.
	notify bool
	// array and task are set for a task: the id of its array, and its number.
	array command.ID
	task  uint64
	// limitedKey is the id of the access key that submitted the job, if that key is limited to paths.
	// Like the key, the job then cannot access a new drive at the path of a removed one. Since format 7.
	limitedKey string
	// number is unique among the stored jobs, or 0: see number.go. Since format 11.
	number uint32
	// discardFiles tells the worker to keep none of the job's files. It does not change what runs, so it is not among
	// the settings that a repeated submission must match. Since format 11.
	discardFiles bool
}

// fields defines the stored layout. Each f.End marks where an earlier layout ended. The fields after it
// are omitted if they are all zero, so that old rows keep their bytes.
func (o *order) fields(f kv.Fields) kv.Fields {
	hasLaterSettings := o.indexes != "" || len(o.after) > 0 || o.needsSetup() || o.isBrokered() || o.notify
	endsAtKey := o.number == 0 && !o.discardFiles
	endsAtTried := o.limitedKey == "" && endsAtKey
	endsAtProject := !hasLaterSettings && !o.isTask() && endsAtTried

	f = f.With(o.id.Fields, o.submitter.fields, o.settingsFields)
	if f.End(o.projectNodeID == 0 && endsAtProject) {
		return f
	}
	f = f.Uint(&o.projectNodeID)
	if f.End(endsAtProject) {
		return f
	}
	f = f.With(o.laterSettingsFields, o.array.Fields).Uint(&o.task)
	f = kv.List(f, &o.tried, MaxProviders, func(n *uint64, f kv.Fields) kv.Fields { return f.Uint(n) })
	if f.End(endsAtTried) {
		return f
	}
	f = f.Text(&o.limitedKey)
	if f.End(endsAtKey) {
		return f
	}
	return f.Uint32(&o.number).Bool(&o.discardFiles)
}

// laterSettingsFields is the layout of the settings that format 3 added.
func (o *order) laterSettingsFields(f kv.Fields) kv.Fields {
	f = kv.List(f.Text(&o.indexes), &o.after, MaxDependencies, (*dependency).fields)
	return f.Bytes(&o.script).Text(&o.directory, &o.image).Bool(&o.notify).With(o.brokering.fields, o.files.fields)
}

// needsSetup reports whether the job asks for something that a worker of format 2 would ignore.
func (o *order) needsSetup() bool {
	return len(o.script) > 0 || o.directory != "" || o.image != "" || len(o.inputs) > 0 || o.output != ""
}

// encodeSettings encodes all settings that the submitter chose, so that two orders can be compared.
func (o *order) encodeSettings() []byte {
	return kv.Append(kv.Append(nil, o.settingsFields), o.laterSettingsFields)
}

// settingsFields is the layout of the submitter's settings that existed before format 3.
func (o *order) settingsFields(f kv.Fields) kv.Fields {
	f = f.Path(&o.queue).With(o.requirements.fields).Text(&o.name).Uint(&o.limitMillis).Uint8(&o.priority, &o.tries)
	f = f.Bool(&o.failWhenLost).Path(&o.payer).Int(&o.startAfter, &o.startBy)
	f = kv.List(f, &o.tags, maxTags, (*tag).fields)
	f = f.Texts(&o.command, maxWords)
	f = kv.List(f, &o.environment, maxWords, (*tag).fields)
	return f.Bytes(&o.payload)
}

// tag is a key-value pair: a label of a job, or an environment variable.
type tag struct{ key, value string }

func (t *tag) fields(f kv.Fields) kv.Fields { return f.Text(&t.key, &t.value) }

// size is the capacity that a job needs or a worker has. Cores are in thousandths, and memory in MiB.
type size struct{ cores, memory, gpus uint64 }

func (s *size) fields(f kv.Fields) kv.Fields { return f.Uint(&s.cores, &s.memory, &s.gpus) }

// requirements determine which workers can run a job.
type requirements struct {
	size
	// levels are the security levels that the submitter requested.
	levels project.Levels
	// project is empty for a job without a project.
	project path.Path
	// uses lists the data sets and drives that the job accesses.
	uses []path.Path
}

func (s *requirements) fields(f kv.Fields) kv.Fields {
	return f.With(s.size.fields, s.levels.Fields).Path(&s.project).Paths(&s.uses, maxUses)
}

// state is a job's stage in its life cycle. The numbers are stored.
type state uint8

const (
	waiting state = iota // cannot start yet: see record.reason
	ready                // can be taken by a worker
	running
	ended
	states // the number of states
)

var stateNames = [states]string{"waiting", "ready", "running", "ended"}

// outcome is how a job ended. The numbers are stored.
type outcome uint8

const (
	_ outcome = iota
	succeeded
	failed
	cancelled
	expired
)

var outcomeNames = [...]string{"", "succeeded", "failed", "cancelled", "expired"}

// record is the mutable part of a job: its state, cost and result.
type record struct {
	id    command.ID
	queue uint64 // the queue's number
	// share names the fair share that the job's usage counts against.
	share path.Path
	// class is the number of the job's jobClass while it is ready.
	class uint64
	state state
	// due is when the job's timer fires, or 0 if it has none.
	due     int64
	outcome outcome
	// reason explains why the job is waiting or did not succeed, or marks a run that is storing its results.
	reason string

	price price
	// reservation is the id of the reservation that pays for the job, or zero if the job is free.
	reservation command.ID
	payer       path.Path
	// maxRunCost is the cost of a run that reaches the time limit, and cost is the total of all runs so
	// far. Both are in parts: see partsPerMinorUnit.
	maxRunCost, cost money.Amount
	// unfunded is set if maxRunCost could not be reserved for the next run.
	unfunded bool

	// The numbers of runs that failed, that asked to run again, that were lost, and that started.
	failures, requestedReruns, losses, runs uint32
	// token is the fencing token of the newest run. It is 0 before the first run, or once invalidated.
	token uint64
	// completion is set once that run is completed: see encodeCompletion.
	completion []byte
	worker     person
	exit       int32
	usedMillis uint64 // total run time that was charged
	// capped is set if the worker reported more run time than the time limit or the elapsed time.
	capped bool

	submitted, started, ended int64
	// startBy is the deadline for starting the next run, at which the job expires.
	startBy int64
	// The worker reports a result, the location of the log, and the ends of both output streams.
	result          []byte
	log, stderrTail string
	stdoutTail      string
	// array is the id of a task's array. An array has its own id here.
	array command.ID
	// forwarded is set if the newest run was taken by a worker that forwards jobs to another cluster.
	forwarded bool
	// partner is the cluster where the job may still be running: see partner.go.
	partner string
	// parked is set while a task waits for funds without counting towards its array's concurrency limit.
	parked bool
	// doubtful is set while a restore keeps the job from starting: see restore.go.
	doubtful bool
	// host is where the job last ran. Since format 7.
	host string
	// startRoles let the newest run store its results after its submitter has left a project: see start_roles.go.
	startRoles []path.Path
	// report is the worker's report on the newest run: see report.go. Since format 9.
	report runReport
}

func (j *record) fields(f kv.Fields) kv.Fields {
	f = f.With(j.id.Fields).Uint(&j.queue).Path(&j.share).Uint(&j.class).Uint8((*uint8)(&j.state)).Int(&j.due)
	f = f.Uint8((*uint8)(&j.outcome)).Text(&j.reason).With(j.price.fields, j.reservation.Fields).Path(&j.payer)
	f = f.Amount(&j.maxRunCost, &j.cost).Bool(&j.unfunded).Uint32(&j.failures, &j.requestedReruns, &j.losses, &j.runs)
	f = f.Uint(&j.token).Bytes(&j.completion).With(j.worker.fields).Int32(&j.exit).Uint(&j.usedMillis).Bool(&j.capped)
	f = f.Int(&j.submitted, &j.started, &j.ended, &j.startBy).Bytes(&j.result).Text(&j.log, &j.stderrTail)

	// Later formats appended the remaining fields. endsAtX means that all fields after X are zero.
	endsAtHost := len(j.startRoles) == 0 && !j.report.exists
	endsAtCorrections := j.host == "" && endsAtHost
	endsAtDoubtful := j.price.corrections.IsZero() && endsAtCorrections
	endsAtClass := j.partner == "" && !j.parked && !j.doubtful && endsAtDoubtful
	endsAtStdout := j.array == command.ID{} && !j.forwarded && j.price.class == "" && endsAtClass
	if f.End(j.stdoutTail == "" && endsAtStdout) {
		return f
	}
	f = f.Text(&j.stdoutTail)
	if f.End(endsAtStdout) {
		return f
	}
	f = f.With(j.array.Fields).Bool(&j.forwarded)
	if f.End(j.price.class == "" && endsAtClass) {
		return f
	}
	f = f.Text(&j.price.class)
	if f.End(endsAtClass) {
		return f
	}
	f = f.Text(&j.partner).Bool(&j.parked)
	if f.End(!j.doubtful && endsAtDoubtful) {
		return f
	}
	f = f.Bool(&j.doubtful)
	if f.End(endsAtDoubtful) {
		return f
	}
	f = f.With(j.price.corrections.Fields)
	if f.End(endsAtCorrections) {
		return f
	}
	f = f.Text(&j.host)
	if f.End(endsAtHost) {
		return f
	}
	f = f.Paths(&j.startRoles, maxStartRoles)
	if f.End(!j.report.exists) {
		return f
	}
	return f.With(j.report.fields)
}

// timer schedules work at a log time for the job, reservation or sweep with the id: see timer.go.
type timer struct {
	nanos int64
	id    command.ID
}

func (t *timer) fields(f kv.Fields) kv.Fields { return f.Int(&t.nanos).With(t.id.Fields) }

// AppendKey implements kv.Key. Times are not negative.
func (t timer) AppendKey(b []byte) []byte {
	return t.id.AppendKey(kv.AppendUint64Key(b, uint64(t.nanos)))
}

// counters is a single row with the package's lease time, sequences and row counts.
type counters struct {
	// leaseTime is the clock for leases, in nanoseconds. Only job.renew advances it: see worker.go.
	leaseTime uint64
	// nextDue is at or before the earliest timer. 0 means that there is none.
	nextDue int64
	// The last values issued: a fencing token or worker number, the number of a job class or submitter
	// queue, and a round-robin turn.
	lastToken, lastNumber, lastTurn uint64
	// startCount is the number of jobs started in the log entry at startIndex, for MaxStarted.
	startIndex, startCount uint64
	// Row counts, for MaxQueues and the other limits.
	queues, classes, shares, workers, runs uint64
}

func (c *counters) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&c.leaseTime, &c.lastToken, &c.lastNumber, &c.lastTurn, &c.startIndex, &c.startCount)
	f = f.Uint(&c.queues, &c.classes, &c.shares, &c.workers, &c.runs)
	return f.Int(&c.nextDue)
}

const countersKey = kv.StringKey("clock")

var (
	countersTable = kv.NewTable(&Schema, "job/clock", (*counters).fields,
		func(counters) kv.StringKey { return countersKey }, kv.Resident)

	orders = kv.NewTable(&Schema, "job/order", (*order).fields,
		func(o order) command.ID { return o.id }, 0)

	// These indexes contain arrays, but not their tasks.
	ordersByPerson = kv.NewIndex(&Schema, orders, "job/order_by_person", func(o order, add func(numberKey)) {
		if !o.isTask() {
			add(numberKey(o.submitter.subject.NodeID))
		}
	})

	ordersByQueue = kv.NewIndex(&Schema, orders, "job/order_by_queue", func(o order, add func(path.Path)) {
		if !o.isTask() {
			add(o.queue)
		}
	})

	ordersByName = kv.NewIndex(&Schema, orders, "job/order_by_name", func(o order, add func(bytesKey)) {
		if o.name != "" {
			add(nameKey(&o.submitter, o.name))
		}
	})

	ordersByTag = kv.NewIndex(&Schema, orders, "job/order_by_tag", func(o order, add func(bytesKey)) {
		for _, t := range o.tags {
			add(tagKey(&o.submitter, t))
		}
	})

	ordersByProject = kv.NewIndex(&Schema, orders, "job/order_by_project", func(o order, add func(path.Path)) {
		if o.project != "" && !o.isTask() {
			add(o.project)
		}
	})

	jobs = kv.NewTable(&Schema, "job/job", (*record).fields,
		func(j record) command.ID { return j.id }, 0)

	jobsByState = kv.NewIndex(&Schema, jobs, "job/job_by_state",
		func(j record, add func(stateKey)) { add(stateKey{j.queue, j.state}) })

	jobsByPayer = kv.NewIndex(&Schema, jobs, "job/job_by_payer", func(j record, add func(path.Path)) {
		if j.payer != "" && !j.isTask() {
			add(j.payer)
		}
	})

	jobsByReservation = kv.NewIndex(&Schema, jobs, "job/job_by_tab", func(j record, add func(command.ID)) {
		if j.reservation != (command.ID{}) {
			add(j.reservation)
		}
	})

	timers = kv.NewTable(&Schema, "job/due", (*timer).fields, func(t timer) timer { return t }, 0)
)

func (c counters) put(tx *command.Tx) { countersTable.Put(tx.Tx, c) }

func loadCounters(r kv.Reader) counters {
	c, _ := countersTable.Get(r, countersKey)
	return c
}

// stateKey selects the jobs of one queue in one state.
type stateKey struct {
	queue uint64
	state state
}

// AppendKey implements kv.Key.
func (k stateKey) AppendKey(b []byte) []byte {
	return append(kv.AppendUint64Key(b, k.queue), byte(k.state))
}

// nameKey returns the index key of a job name. Each submitter has a separate namespace.
func nameKey(who *person, name string) bytesKey {
	return kv.AppendString(kv.AppendString(kv.AppendUint(nil, who.subject.NodeID), who.principal), name)
}

// tagKey returns the index key of a submitter's jobs with a tag.
func tagKey(who *person, t tag) bytesKey {
	return kv.AppendString(nameKey(who, t.key), t.value)
}
