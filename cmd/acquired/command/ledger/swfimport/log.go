package swfimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"slices"
	"strconv"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/swf"
	"acquired/proto/fault"
)

// Reasons to skip a record, in addition to those of package swf.
const (
	// skipPart is for one part of a suspended job. Another record covers the whole job.
	skipPart = "part of a suspended job"
	skipSame = "the same as another record"
)

const (
	// maxRuns is how many records of a log may have the same job number.
	maxRuns = 100
	// firstInstant is the start of 1990, in seconds since 1970. No log spans that long, so a log whose submit
	// times are all at least this large has absolute times.
	firstInstant = 631_152_000
)

// jobLog is a parsed log. It takes 68 bytes per job.
type jobLog struct {
	records uint64
	// start is the origin of the log's times, in seconds since 1970. It is valid if dated is set.
	start int64
	dated bool
	// jobs are the jobs to charge, in log order. byNumber has their positions, sorted by job number.
	jobs     []loggedJob
	byNumber []int32
	// users are the jobs' users, in order of first appearance.
	users []logUser
	// skipped counts the records that are not charged, by reason.
	skipped     map[string]uint64
	coreSeconds uint64
	// repeated has a message for each record that repeats a job number.
	repeated []string
}

type loggedJob struct {
	number int64
	// submitted and ended are in seconds from the start of the log.
	submitted, ended int64
	// ran is the run time in seconds. The run finishes at ended.
	ran int64
	// asked and coreSeconds are the core-seconds that the job requested and used.
	asked, coreSeconds uint64
	// user is a position in users.
	user int32
	// line is the job's line number in the log.
	line int32
}

type logUser struct {
	id          int64
	coreSeconds uint64
}

// name returns the suffix of the user's account name.
func (u logUser) name() string {
	if u.id < 0 {
		return "unknown"
	}
	return strconv.FormatInt(u.id, 10)
}

// collectJobs reads a whole log.
func collectJobs(ctx context.Context, r *swf.Reader) (*jobLog, error) {
	log := &jobLog{skipped: make(map[string]uint64)}
	users := make(map[int64]int32)
	earliest := int64(math.MaxInt64)
	for {
		record, err := r.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		log.records++
		if log.records%4096 == 0 && ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if record.Submit > 0 {
			earliest = min(earliest, record.Submit)
		}
		if err := log.add(record, int32(r.Line()), users); err != nil {
			return nil, err
		}
	}
	if log.records == 0 {
		return nil, fault.Invalid.New("the log contains no jobs")
	}
	log.start, log.dated = r.Start(), r.Start() != 0
	if earliest >= firstInstant && earliest < math.MaxInt64 {
		log.start, log.dated = 0, true
	}
	return log, log.index()
}

// setStart overrides the log's start time, in seconds since 1970.
func (l *jobLog) setStart(start int64) error {
	if l.dated && l.start == 0 {
		return cli.Usage("--start does not apply: the log already has absolute times (seconds since 1970)")
	}
	l.start, l.dated = start, true
	return nil
}

// add adds a record as a job, or counts it as skipped. users maps user ids to positions in l.users.
func (l *jobLog) add(record swf.Record, line int32, users map[int64]int32) error {
	if record.Status >= 2 && record.Status <= 4 {
		l.skipped[skipPart]++
		return nil
	}
	coreSeconds, skip := record.CoreSeconds()
	if skip != "" {
		l.skipped[skip]++
		return nil
	}
	id := max(record.User, -1)
	user, known := users[id]
	if !known {
		user = int32(len(l.users))
		users[id] = user
		l.users = append(l.users, logUser{id: id})
	}
	sum, carry := bits.Add64(l.coreSeconds, coreSeconds, 0)
	if carry != 0 {
		return fault.Invalid.New("job %d: the log's total core-seconds exceed 2^64-1", record.Job)
	}
	l.coreSeconds = sum
	l.users[user].coreSeconds += coreSeconds
	submitted, ended := record.Lifetime()
	l.jobs = append(l.jobs, loggedJob{
		number: record.Job, submitted: submitted, ended: ended, ran: min(record.RunTime, swf.MaxTime),
		asked: record.AskedCoreSeconds(), coreSeconds: coreSeconds, user: user, line: line,
	})
	return nil
}

// index fills in byNumber and removes exact duplicates, which are charged once. Other records with the same
// number are separate runs: the job was requeued, or the scheduler restarted its numbering.
func (l *jobLog) index() error {
	l.sortNumbers()
	duplicates := make(map[int32]bool)
	for _, group := range l.groups() {
		if len(group) > maxRuns {
			return fault.Invalid.New("line %d: job number %d appears more than %d times: each job needs its own number",
				l.jobs[group[maxRuns]].line, l.jobs[group[0]].number, maxRuns)
		}
		for at, position := range group[1:] {
			job, first := l.jobs[position], l.jobs[group[0]]
			before := slices.IndexFunc(group[:at+1], func(p int32) bool { return l.jobs[p].isSame(job) })
			if before >= 0 {
				duplicates[position] = true
				l.repeated = append(l.repeated, fmt.Sprintf("line %d: job %d is the same as in line %d, and is charged once", job.line, job.number, l.jobs[group[before]].line))
				continue
			}
			l.repeated = append(l.repeated, fmt.Sprintf("line %d: job %d also appears on line %d: each is charged as a separate run", job.line, job.number, first.line))
		}
	}
	if len(duplicates) == 0 {
		return nil
	}
	kept := l.jobs[:0]
	for position, job := range l.jobs {
		if !duplicates[int32(position)] {
			kept = append(kept, job)
			continue
		}
		l.coreSeconds -= job.coreSeconds
		l.users[job.user].coreSeconds -= job.coreSeconds
		l.skipped[skipSame]++
	}
	l.jobs = kept
	l.sortNumbers()
	return nil
}

// isSame reports whether two jobs are equal apart from their line numbers.
func (j loggedJob) isSame(other loggedJob) bool {
	j.line = other.line
	return j == other
}

func (l *jobLog) sortNumbers() {
	l.byNumber = make([]int32, len(l.jobs))
	for position := range l.jobs {
		l.byNumber[position] = int32(position)
	}
	slices.SortFunc(l.byNumber, func(a, b int32) int {
		return cmp.Or(cmp.Compare(l.jobs[a].number, l.jobs[b].number), cmp.Compare(a, b))
	})
}

// groups returns the jobs' positions, grouped by job number. Each group is in log order.
func (l *jobLog) groups() (all [][]int32) {
	for from := 0; from < len(l.byNumber); {
		to := from + 1
		for to < len(l.byNumber) && l.jobs[l.byNumber[to]].number == l.jobs[l.byNumber[from]].number {
			to++
		}
		all = append(all, l.byNumber[from:to])
		from = to
	}
	return all
}

// skips returns the number of records that are not charged.
func (l *jobLog) skips() uint64 { return l.records - uint64(len(l.jobs)) }

// event is the submission or the end of a job. It is encoded as twice the job's position, plus 1 for the end.
// This fits because a log has fewer than 2^31 jobs.
type event uint32

func (e event) job() int   { return int(e / 2) }
func (e event) ends() bool { return e%2 == 1 }

// events returns all events in chronological order. At the same instant, ends come before submissions, so that
// they free their reservations first. Other ties keep the order of the log.
func (l *jobLog) events() []event {
	all := make([]event, 2*len(l.jobs))
	for i := range all {
		all[i] = event(i)
	}
	slices.SortFunc(all, func(a, b event) int {
		order := cmp.Compare(l.timeOf(a), l.timeOf(b))
		if order != 0 || a.ends() == b.ends() {
			return cmp.Or(order, cmp.Compare(a, b))
		}
		if a.ends() {
			return -1
		}
		return 1
	})
	return all
}

// timeOf returns the time of an event, in seconds from the start of the log.
func (l *jobLog) timeOf(e event) int64 {
	if e.ends() {
		return l.jobs[e.job()].ended
	}
	return l.jobs[e.job()].submitted
}

// maxConcurrentJobs returns the largest number of jobs that were submitted but had not ended.
func (l *jobLog) maxConcurrentJobs() int {
	open, most := 0, 0
	for _, e := range l.events() {
		if e.ends() {
			open--
			continue
		}
		open++
		most = max(most, open)
	}
	return most
}
