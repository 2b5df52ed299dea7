package worker

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/durable"
)

// journal is what a worker needs to store the results of a finished run, also after a restart.
type journal struct {
	// Cluster and Principal identify the worker, because several workers may share the scratch directory.
	Cluster, Principal string
	// Job is the run's TakenJob, without what was only needed to run it.
	Job   []byte
	Ended time.Time
	// UID owns the run's files; nil is the worker.
	UID *uint32

	Took         time.Duration
	Output, Tail string
	OutputBytes  int64
	// Report is shared with the task. It is nil if a worker of format 8 wrote the journal.
	Report *pb.RunReport
	// Followed is the file that is streamed to clients who follow the job's output.
	Followed string
	// Failure is nil if the job succeeded or timed out.
	Failure  *work.Failure
	TimedOut bool
	// Inputs is nil if a worker of format 9 wrote the journal.
	Inputs inputHashes
	// Undoable is set only by workers of format 9: see resumedWithout.
	Undoable map[string]bool

	// Collected is set once the results have been moved out of the job's reach. Files is then their number.
	Collected bool
	Files     int
	// Log is the name of the file with the standard output.
	Log string
	// Boot is the machine's boot id while the results are not synced to the disk, and empty afterwards. A different
	// boot id after a restart means that the results may be incomplete.
	Boot string
}

func (r *runner) newJournal(t *work.Task, a account, result error) (*journal, error) {
	job, err := proto.Marshal(&pb.TakenJob{
		Id: t.Id, Token: t.Token, Submitter: t.Submitter, Run: t.Run, Array: t.Array, Task: t.Task, Size: t.Size, TimeLimitSeconds: t.TimeLimitSeconds,
		FailWhenLost: t.FailWhenLost, Inputs: t.Inputs, Results: t.Results, EarlierResults: t.EarlierResults,
	})
	j := &journal{
		Cluster: r.options.Cluster, Principal: r.principal, Job: job, Ended: time.Now(), Boot: bootID(),
		Took: t.Took, Output: t.Output, Tail: t.Tail, OutputBytes: t.OutputBytes, Report: t.Report, TimedOut: result == work.ErrTime,
	}
	j.Failure, _ = errors.AsType[*work.Failure](result)
	if a.user != nil {
		j.UID = &a.user.Uid
	}
	return j, err
}

// task returns the task of the run, as its first worker left it.
func (j *journal) task() (*work.Task, error) {
	t := &work.Task{TakenJob: &pb.TakenJob{}, Took: j.Took, Output: j.Output, OutputBytes: j.OutputBytes, Report: j.Report}
	return t, proto.Unmarshal(j.Job, t.TakenJob)
}

// result returns how the run ended.
func (j *journal) result() error {
	switch {
	case j.TimedOut:
		return work.ErrTime
	case j.Failure != nil:
		return j.Failure
	}
	return nil
}

// failForGood turns a successful run into a final failure. It is used when results are incomplete, and another run
// would do no better.
func (j *journal) failForGood() {
	if j.result() == nil {
		j.Failure = &work.Failure{Status: statusIO, Final: true}
	}
}

// isIntact reports whether the results can be trusted: a crash of the machine loses what was not synced.
func (j *journal) isIntact() bool { return j.Boot == "" || j.Boot == bootID() }

// bootID is never empty. Where the system has none, it differs with each call.
func bootID() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return time.Now().String()
	}
	return string(id)
}

// saveJSON atomically replaces a file in one of the worker's own directories. It does not sync: see
// workspace.sync.
func saveJSON[T any](name string, value T) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(name, data, durable.ReplaceOptions{SoleWriter: true, NoSync: true})
}

func loadJSON[T any](name string) (value T, err error) {
	data, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(data, &value)
	}
	return value, err
}

// sync flushes the collected results to the disk, so that they survive a crash of the machine. Most results are
// uploaded so soon that they are never synced.
func (w *workspace) sync(j *journal) error {
	if j.Boot == "" || !j.Collected {
		return nil
	}
	err := filepath.WalkDir(w.collected(), func(name string, _ fs.DirEntry, err error) error {
		return errors.Join(err, syncFile(name))
	})
	if err != nil {
		return err
	}
	j.Boot = ""
	return errors.Join(saveJSON(w.journal(), j), syncFile(w.journal()), syncFile(w.root), syncFile(filepath.Dir(w.root)))
}

func syncFile(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}
