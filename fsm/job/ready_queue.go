package job

import (
	"math/bits"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// The ready jobs of a queue form a hierarchy: share, submitterQueue, jobClass, readyJob. The table keys
// sort each level in scheduling order, so a scan finds the next job by:
//
//  1. the share with the lowest usage relative to its weight,
//  2. within the share, the submitter who was served longest ago (round robin),
//  3. that submitter's highest priority,
//  4. the earliest submission.
//
// Jobs that the worker cannot run are skipped a whole class at a time. Naive, in export_test.go, defines
// the same order by sorting all jobs.
//
// Before format 3, priority came before the submitter, who had one submitterQueue for each priority.
// Since then, every new submitterQueue has the default priority, and its classes are ranked instead.

// share is the unit of fair-share scheduling. It tracks the usage of one queue by a project or, for jobs
// without a project, by a directory of principals.
type share struct {
	queue  uint64
	name   path.Path
	weight uint32
	used   decayedUsage
	// submitterQueues counts the share's submitter queues. It is 0 if no job is ready.
	submitterQueues uint64
}

func (s *share) fields(f kv.Fields) kv.Fields {
	return f.Uint(&s.queue).Path(&s.name).Uint32(&s.weight).With(s.used.fields).Uint(&s.submitterQueues)
}

// shareKey sorts the shares of a queue: those with ready jobs first, then by lowest weighted usage.
type shareKey struct {
	queue uint64
	idle  bool
	used  decayedUsage // divided by the share's weight
	name  path.Path
}

func (s *share) key() shareKey {
	return shareKey{queue: s.queue, idle: s.submitterQueues == 0, used: s.used.dividedBy(s.weight), name: s.name}
}

// AppendKey implements kv.Key.
func (k shareKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(b, k.queue)
	b = kv.AppendBool(b, k.idle)
	b = kv.AppendUint32Key(b, k.used.exponent)
	b = kv.AppendUint64Key(b, k.used.mantissa)
	return k.name.AppendKey(b)
}

// shareName is the lookup key of a share. Unlike shareKey, it never changes.
type shareName struct {
	queue uint64
	name  path.Path
}

// AppendKey implements kv.Key.
func (n shareName) AppendKey(b []byte) []byte {
	return n.name.AppendKey(kv.AppendUint64Key(b, n.queue))
}

// submitterQueue groups one submitter's ready jobs within a share. It exists only while it has jobs.
type submitterQueue struct {
	number   uint64
	queue    uint64
	share    path.Path
	priority uint8
	// turn is the round-robin position: a unique sequence number, issued when the submitter began to wait
	// or was last served. The lowest goes first.
	turn      uint64
	submitter person
	classes   uint64 // the number of its job classes
}

func (sq *submitterQueue) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&sq.number, &sq.queue).Path(&sq.share).Uint8(&sq.priority).Uint(&sq.turn).With(sq.submitter.fields)
	return f.Uint(&sq.classes)
}

// submitterQueueKey sorts the submitter queues of a share by priority, then by turn.
type submitterQueueKey struct {
	queue        uint64
	share        path.Path
	priorityRank uint8 // 0 for the top priority
	turn         uint64
}

const topPriority = 9

func (sq *submitterQueue) key() submitterQueueKey {
	return submitterQueueKey{sq.queue, sq.share, topPriority - sq.priority, sq.turn}
}

// AppendKey implements kv.Key.
func (k submitterQueueKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(b, k.queue)
	b = k.share.AppendKey(b)
	b = append(b, k.priorityRank)
	return kv.AppendUint64Key(b, k.turn)
}

// name returns the lookup key of the submitter queue, which does not depend on its turn.
func (sq *submitterQueue) name() bytesKey {
	name := kv.AppendString(kv.AppendUint(nil, sq.queue), sq.share)
	return kv.Append(kv.AppendUint(name, uint64(sq.priority)), sq.submitter.fields)
}

// jobClass groups the jobs of a submitter queue that are equivalent for scheduling: they have the same
// requirements, priority and partner, and similar time limits. Classes are kept in memory, and their
// jobs on disk.
type jobClass struct {
	number, submitterQueue uint64
	requirements
	// first is the oldest job of the class, and jobs is the number of its jobs.
	first command.ID
	jobs  uint64
	// rank is 1 for the top priority and 10 for the lowest. It is 0 in a class created before format 3.
	rank uint8
	// partner is the cluster to which the jobs are bound, if any. A class with a partner always has a rank.
	partner string
	// timeBucket is timeBucketOf the jobs' time limits. It is 0 in a class created before format 4.
	timeBucket uint8
}

// timeBucketOf groups time limits by powers of two. A worker that shuts down soon searches only the front
// of each class, so short jobs must not share a class with much longer ones. Bucket 0 has the limits
// above half an hour, up to the default of an hour.
func timeBucketOf(limitMillis uint64) uint8 {
	const hourMillis = hour / 1_000_000
	const hourBits = 6
	units := ((limitMillis - 1) << hourBits) / hourMillis // in 64ths of an hour
	return uint8(bits.Len64(units)) ^ hourBits            // the XOR maps an hour to 0
}

func (class *jobClass) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&class.number, &class.submitterQueue).With(class.requirements.fields, class.first.Fields).Uint(&class.jobs)
	if f.End(class.rank == 0) {
		return f
	}
	f = f.Uint8(&class.rank)
	if f.End(class.partner == "" && class.timeBucket == 0) {
		return f
	}
	f = f.Text(&class.partner)
	if f.End(class.timeBucket == 0) {
		return f
	}
	return f.Uint8(&class.timeBucket)
}

// jobClassKey sorts the classes of a submitter queue by rank, then by the age of their first jobs.
type jobClassKey struct {
	submitterQueue uint64
	rank           uint8
	first          command.ID
}

func (class *jobClass) key() jobClassKey {
	return jobClassKey{class.submitterQueue, class.rank, class.first}
}

// AppendKey implements kv.Key. An id begins with a zero byte, so classes without a rank sort first.
func (k jobClassKey) AppendKey(b []byte) []byte {
	return k.first.AppendKey(appendRank(kv.AppendUint64Key(b, k.submitterQueue), k.rank))
}

// appendRank appends a rank unless it is 0, so that classes from before format 3 keep their stored keys.
func appendRank(b []byte, rank uint8) []byte {
	if rank == 0 {
		return b
	}
	return append(b, rank)
}

// name returns the lookup key of the class, which encodes everything that its jobs have in common.
func (class *jobClass) name() bytesKey {
	name := kv.Append(kv.AppendUint(nil, class.submitterQueue), class.requirements.fields)
	if class.timeBucket != 0 {
		name = append(name, 0, class.timeBucket) // the 0 marker cannot be mistaken for a rank
	}
	return append(appendRank(name, class.rank), class.partner...)
}

// readyJob lists a job in its class. It is its own key, which sorts the jobs from oldest to newest.
type readyJob struct {
	class uint64
	job   command.ID
}

func (entry *readyJob) fields(f kv.Fields) kv.Fields {
	return f.Uint(&entry.class).With(entry.job.Fields)
}

// AppendKey implements kv.Key.
func (entry readyJob) AppendKey(b []byte) []byte {
	return entry.job.AppendKey(kv.AppendUint64Key(b, entry.class))
}

// The stored table names use older terms: "bench" for submitterQueue, "lane" for jobClass, and "place"
// for readyJob.
var (
	shares = kv.NewTable(&Schema, "job/share", (*share).fields, func(s share) shareKey { return s.key() }, kv.Resident)

	sharesByName = kv.NewUnique(&Schema, shares, "job/share_by_name",
		func(s share) shareName { return shareName{s.queue, s.name} })

	submitterQueues = kv.NewTable(&Schema, "job/bench", (*submitterQueue).fields,
		func(sq submitterQueue) submitterQueueKey { return sq.key() }, kv.Resident)

	submitterQueuesByNumber = kv.NewUnique(&Schema, submitterQueues, "job/bench_by_number",
		func(sq submitterQueue) numberKey { return numberKey(sq.number) })

	submitterQueuesByName = kv.NewUnique(&Schema, submitterQueues, "job/bench_by_name",
		func(sq submitterQueue) bytesKey { return sq.name() })

	jobClasses = kv.NewTable(&Schema, "job/lane", (*jobClass).fields,
		func(class jobClass) jobClassKey { return class.key() }, kv.Resident)

	jobClassesByNumber = kv.NewUnique(&Schema, jobClasses, "job/lane_by_number",
		func(class jobClass) numberKey { return numberKey(class.number) })

	jobClassesByName = kv.NewUnique(&Schema, jobClasses, "job/lane_by_name",
		func(class jobClass) bytesKey { return class.name() })

	readyJobs = kv.NewTable(&Schema, "job/place", (*readyJob).fields, func(entry readyJob) readyJob { return entry }, 0)
)

// shareOf returns the share that an order's usage counts against: the nearest project at or above its
// own that has a weight, or else its top-level project. An order without a project uses the submitter's
// directory.
func shareOf(r kv.Reader, o *order) (name path.Path, weight uint32) {
	if o.project == "" {
		return o.submitter.principal.Parent(), 1
	}
	for p := o.project; p != tree.Projects; p = p.Parent() {
		if w, ok := weights.Get(r, p); ok {
			return p, w.weight
		}
		name = p
	}
	return name, 1
}

// changeShare applies change to a share, which it first creates with the given weight if necessary. It
// reinserts the row, because the change can affect its key.
func changeShare(tx *command.Tx, q uint64, name path.Path, weight uint32, change func(*share)) {
	s, ok := sharesByName.Find(tx, shareName{q, name})
	if ok {
		shares.Delete(tx.Tx, s.key())
	} else {
		s = share{queue: q, name: name, weight: weight}
		c := loadCounters(tx)
		c.shares++
		c.put(tx)
	}
	change(&s)
	shares.Insert(tx.Tx, s)
}

// checkSchedulerRoom refuses a submission once the job classes or shares in memory have reached their limit.
func checkSchedulerRoom(r kv.Reader) error {
	if c := loadCounters(r); c.classes >= MaxLanes || c.shares >= MaxShares {
		return fault.Exhausted.New("the scheduler is full: waiting jobs form %d job classes (the limit is %[3]d) and %[2]d fair-share groups (the limit is %[4]d); retry when some have run",
			c.classes, c.shares, MaxLanes, MaxShares)
	}
	return nil
}

// enqueue adds a ready job to its class, which it creates if necessary.
func (j *record) enqueue(tx *command.Tx, o *order) {
	sq := j.submitterQueueFor(tx, o)
	class := jobClass{submitterQueue: sq.number, requirements: o.requirements, first: j.id, partner: j.partner}
	if tx.Format >= 3 {
		class.rank = 1 + topPriority - o.priority
	}
	if tx.Format >= 4 {
		class.timeBucket = timeBucketOf(o.limitMillis)
	}
	if existing, ok := jobClassesByName.Find(tx, class.name()); ok {
		class = existing
		jobClasses.Delete(tx.Tx, class.key())
	} else {
		c := loadCounters(tx)
		c.lastNumber++
		c.classes++
		c.put(tx)
		class.number = c.lastNumber
		sq.classes++
		submitterQueues.Put(tx.Tx, sq)
	}
	if j.id.Before(class.first) {
		class.first = j.id
	}
	class.jobs++
	jobClasses.Insert(tx.Tx, class)
	readyJobs.Insert(tx.Tx, readyJob{class.number, j.id})
	j.class = class.number
}

// submitterQueueFor returns the submitter queue for a job that becomes ready. If there is none, it returns
// a new one, which the caller must store.
func (j *record) submitterQueueFor(tx *command.Tx, o *order) submitterQueue {
	sq := submitterQueue{queue: j.queue, share: j.share, priority: o.priority, submitter: o.submitter}
	if tx.Format >= 3 {
		sq.priority = defaultPriority
	}
	if existing, ok := submitterQueuesByName.Find(tx, sq.name()); ok {
		return existing
	}
	c := loadCounters(tx)
	c.lastNumber++
	c.lastTurn++ // a new submitter starts at the back
	c.put(tx)
	sq.number, sq.turn = c.lastNumber, c.lastTurn
	_, weight := shareOf(tx, o)
	changeShare(tx, j.queue, j.share, weight, func(s *share) { s.submitterQueues++ })
	return sq
}

func mustSubmitterQueue(r kv.Reader, n uint64) submitterQueue {
	sq, ok := submitterQueuesByNumber.Find(r, numberKey(n))
	if !ok {
		panic("job: a lane is at no bench")
	}
	return sq
}

// dequeue removes a ready job from its class, and deletes the class if it is then empty.
func (j *record) dequeue(tx *command.Tx) {
	class, ok := jobClassesByNumber.Find(tx, numberKey(j.class))
	if !ok {
		panic("job: a ready job is in no lane")
	}
	readyJobs.Delete(tx.Tx, readyJob{class.number, j.id})
	jobClasses.Delete(tx.Tx, class.key())
	j.class = 0
	class.jobs--
	if class.jobs == 0 {
		class.noteDeleted(tx)
		return
	}
	if class.first == j.id {
		// Starting the scan at this job avoids reading past the deleted rows before it.
		for next := range readyJobs.From(tx, readyJob{class.number, j.id}) {
			class.first = next.job
			break
		}
	}
	jobClasses.Insert(tx.Tx, class)
}

// noteDeleted updates the counts after the class was deleted, and deletes its submitter queue if that is
// now empty.
func (class *jobClass) noteDeleted(tx *command.Tx) {
	c := loadCounters(tx)
	c.classes--
	c.put(tx)
	sq := mustSubmitterQueue(tx, class.submitterQueue)
	sq.classes--
	if sq.classes > 0 {
		submitterQueues.Put(tx.Tx, sq)
		return
	}
	submitterQueues.Delete(tx.Tx, sq.key())
	changeShare(tx, sq.queue, sq.share, 1, func(s *share) { s.submitterQueues-- })
}

// moveToBack puts a submitter who has just been served at the end of the round-robin order.
func (sq *submitterQueue) moveToBack(tx *command.Tx) {
	c := loadCounters(tx)
	c.lastTurn++
	c.put(tx)
	submitterQueues.Delete(tx.Tx, sq.key())
	sq.turn = c.lastTurn
	submitterQueues.Insert(tx.Tx, *sq)
}
