package job

import (
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// Commands lists the commands and queries of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// Limits of the package.
const (
	// MaxQueues limits the number of queues. MaxLanes and MaxShares limit the job classes and fair shares
	// of all queues together. All three are kept in memory.
	MaxQueues = 10_000
	MaxLanes  = 262_144
	MaxShares = 262_144
	// MaxSubmitted limits the jobs that one call submits, cancels, retries or requeues.
	MaxSubmitted = 1000
	// MaxTaken limits the jobs that a worker takes in one call.
	MaxTaken = 64
	// MaxStarted limits the jobs that start in one log entry.
	MaxStarted = 2000
	// MaxWorkers and MaxRuns limit the workers and the running jobs of the cluster.
	MaxWorkers = 50_000
	MaxRuns    = 100_000
	// MaxWorkerQueues limits the queues from which one worker takes jobs.
	MaxWorkerQueues = 16

	// MaxContents limits the total bytes of a job's command, script, environment and payload.
	MaxContents = 64 << 10
	maxText     = 128 // bytes in a job name, a tag key or a tag value
	maxTags     = 8
	maxWords    = 1024    // words in a command, or variables in an environment
	maxUses     = 16      // data sets and drives per job
	maxResult   = 4 << 10 // bytes in a run's result
	maxLog      = 1 << 10 // bytes in the location of its log
	maxTail     = 2 << 10 // bytes kept of the end of each output stream
	maxFault    = 1 << 10 // bytes in a worker's description of a problem
	// maxWorkerPath limits the length of a path in a worker's file system.
	maxWorkerPath = 4096

	// The maximum size of a job or a worker.
	maxCores  = 1_000_000_000 // thousandths
	maxMemory = 1 << 40       // MiB
	maxGPUs   = 1_000_000

	// MaxTries limits the attempts that a submitter can request for a job that fails.
	MaxTries     = 25
	defaultTries = 3
	// MaxAgain limits how often a job can ask to run again without counting as a failure.
	MaxAgain = 100
	// MaxLost is the number of lost runs at which a job fails.
	MaxLost = 3
)

// Durations, in nanoseconds.
const (
	second = 1_000_000_000
	hour   = 3600 * second
	day    = 24 * hour

	// MaxTime is the longest time limit of a job.
	MaxTime             = 30 * day
	defaultQueueMaxTime = day
	// A job expires unless it starts within its start window, which the submitter can set.
	defaultStartWindow = 30 * day
	maxStartWindow     = 366 * day
	// Ended jobs are deleted after the retention period of their queue.
	defaultRetention = 30 * day
	maxRetention     = 3660 * day

	// A worker is lost if it sends no heartbeat for the length of its lease.
	defaultLease = 60 * second
	minLease     = 15 * second
	maxLease     = 7 * day
	// maxElapsed limits how far one job.renew advances the lease time.
	maxElapsed = 10 * second
	// stopGracePeriod is how long a worker has to stop a job that is cancelled or reaches its time limit.
	stopGracePeriod = 300 * second

	// unlimited replaces the time limit of a forwarded run, which may also queue at the partner cluster.
	unlimited = 100 * 366 * day

	// The delay between attempts doubles from initialBackoff to maxBackoff, before jitter is added.
	initialBackoff = 10 * second
	maxBackoff     = hour
	// The delays before retrying a refused reservation and a refused payment.
	fundsRetryInterval   = 60 * second
	paymentRetryInterval = hour
)

// parseID parses a job id, such as "81234.2".
func parseID(s string) (command.ID, error) {
	id, ok := command.ParseID(s)
	if !ok {
		return id, fault.Invalid.New("%s is not a valid job id: ids look like 81234.2", fault.Quote(s))
	}
	return id, nil
}

// jobRef names a job by its id, or a task by the id of its array and its number.
type jobRef struct {
	id     command.ID
	isTask bool
	task   uint64
}

// parseJobRef parses a job id with an optional task number, such as "81234.2:7".
func parseJobRef(s string) (ref jobRef, err error) {
	id, task, isTask := strings.Cut(s, ":")
	ref.isTask = isTask
	if isTask {
		ref.task, err = strconv.ParseUint(task, 10, 32)
		if err != nil {
			id = s // let parseID reject the whole text
		}
	}
	ref.id, err = parseID(id)
	return ref, err
}

// checkJobRefs rejects a list of jobs that is empty or too long, or has an invalid or duplicate entry.
func checkJobRefs(refs []string) error {
	if len(refs) < 1 || len(refs) > MaxSubmitted {
		return fault.Invalid.New("a call must list 1 to %[2]d jobs, but lists %[1]d", len(refs), MaxSubmitted)
	}
	seen := make(map[jobRef]bool, len(refs))
	for _, s := range refs {
		ref, err := parseJobRef(s)
		if err != nil {
			return err
		}
		if seen[ref] {
			return fault.Invalid.New("job %s is listed twice", s)
		}
		seen[ref] = true
	}
	return nil
}

func jobNotFound(id command.ID) error {
	return fault.NotFound.New("job %s not found", id.String()).With("job", id.String())
}

func parseQueue(s string) (path.Path, error) { return path.ParseBelow(tree.Queues, "queue", s) }

// validatedPath parses a path that the call's rule has already validated. An empty path stays empty.
func validatedPath(s string) path.Path {
	p, _ := path.Parse(s)
	return p
}

// Names of fields in errors, which format 8 worded differently.
var (
	contentsField  = fault.Phrasef("the job's command or script, with its environment and payload,")
	wordsField     = fault.Phrasef("the number of command arguments or environment variables")
	coresField     = fault.Phrasef("the CPU size in thousandths of a core")
	maxTimeField   = fault.Phrasef("the queue's maximum time limit in seconds")
	retentionField = fault.Phrasef("the retention of ended jobs in seconds")
)

// checkRange rejects a number outside an inclusive range. field names it in the error.
func checkRange[Name string | fault.Phrase](field Name, n, low, high uint64) error {
	if n < low || n > high {
		return fault.Invalid.New("%s must be %[3]d to %[4]d, but is %[2]d", field, n, low, high)
	}
	return nil
}

// checkLength rejects a length in bytes that exceeds the limit.
func checkLength[Name string | fault.Phrase](field Name, length, limit int) error {
	if length > limit {
		return fault.Invalid.New("%s is too long: it has %d bytes, and the limit is %d", field, length, limit)
	}
	return nil
}
