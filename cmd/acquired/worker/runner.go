package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"acquired/client/work"
	"acquired/cmd/acquired/slurm/sbatch"
	"acquired/cmd/acquired/worker/supervisor"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/jobspec"
)

// This file takes one run of a job from start to end: prepare a private directory (the workspace), run the command
// under a supervisor process, and gather the results. The journal is a file in the workspace from which a restarted
// worker can still store the results. Notes are lines that the worker adds to the job's log.

// runner runs jobs as processes.
type runner struct {
	// command, if set, is run for every job, with the job's own command as further arguments.
	command []string
	// logs is the directory for the output of jobs; empty writes no files.
	logs string
	// refuses lets the command decline a job with statusRefused.
	refuses bool
	// scratch is the directory for workspaces; empty is the temporary directory.
	scratch string
	// cgroups is zero if CPU and memory are not limited.
	cgroups supervisor.Cgroups
	// scratchSize limits the files of a run, in bytes; 0 is no limit.
	scratchSize uint64
	users
	env  environment
	gpus gpuPool
	// Jobs with temporary user ids have their own supervisors, which give up privileges for good.
	supervisors, temporarySupervisors supervisor.Pool
	stager
	jobs    pb.JobClient
	backlog backlog
	// unstored has the files that successful runs did not store.
	unstored *unstoredRuns
	// home says whose workspaces are this worker's.
	home home
	// principal is the worker's.
	principal string
	// kept has the finished runs whose results an earlier worker did not store, by run token. It does not change once
	// jobs run.
	kept map[uint64]leftover
	log  *slog.Logger
}

const (
	// statusAgain asks for another run: it is EX_TEMPFAIL of sysexits.h.
	statusAgain = 75
	// statusRefused declines a job: it is EX_UNAVAILABLE.
	statusRefused = 69
	// statusIO is for files that could not be transferred: it is EX_IOERR.
	statusIO = 74
	// maxLog bounds a run's output in its workspace, in bytes.
	maxLog = 4 << 30
	// statusMissing is what a shell returns for a command that cannot be run.
	statusMissing = 127
	// statusKilled is what a shell returns for a command that got KILL, as one does that runs out of memory.
	statusKilled = 128 + int32(syscall.SIGKILL)
	// killAfter is how long a job has to exit after TERM.
	killAfter = 30 * time.Second
)

// healthy checks what every job depends on.
func (r *runner) healthy() error {
	if len(r.command) > 0 {
		if _, err := exec.LookPath(r.command[0]); err != nil {
			return fmt.Errorf("the worker's command: %w", err)
		}
	}
	r.makeRoom(0)
	w, err := newWorkspace(r.parent(), r.home, "probe", nil)
	if err == nil {
		err = cmp.Or(w.remove(), checkSpace(r.parent()))
	}
	if err != nil {
		return fmt.Errorf("scratch directory: %w", err)
	}
	if r.logs == "" {
		return nil
	}
	probe, err := os.CreateTemp(r.logs, ".probe-")
	if err == nil {
		_, err = probe.WriteString("\n")
		err = errors.Join(err, probe.Close(), os.Remove(probe.Name()))
	}
	if err != nil {
		return fmt.Errorf("--logs: %w", err)
	}
	return nil
}

// run runs a job until it ends, and stores its results. When ctx ends, the job is stopped.
func (r *runner) run(ctx context.Context, t *work.Task) error {
	if l, ok := r.kept[t.Token]; ok {
		l.accepted.Store(true)
		if !l.journal.isIntact() { // the job must not go on waiting for damaged results
			return &work.WorkerError{Err: fmt.Errorf("%w: the worker or its machine stopped before they were complete on disk", errDamaged), Started: true}
		}
		return r.store(t, l.workspace, l.journal)
	}
	t.Report = &pb.RunReport{} // for a run whose command does not start
	if t.Tail = r.refusal(t); t.Tail != "" {
		return &work.Failure{Status: statusMissing, Final: true}
	}
	w, err := newWorkspace(r.parent(), r.home, t.Id, t.Script)
	if err != nil {
		return &work.WorkerError{Err: fmt.Errorf("scratch directory: %w", err)}
	}
	j, result := r.runIn(ctx, t, w)
	if j == nil {
		r.discard(w)
		return result
	}
	t.Settled = func() { r.discardResults(ctx, w) }
	return r.store(t, w, j)
}

// runIn runs a job in its workspace. It returns a journal if there are results to store.
func (r *runner) runIn(ctx context.Context, t *work.Task, w *workspace) (j *journal, result error) {
	a, err := r.accountFor(ctx, t)
	if err != nil {
		return nil, notStarted(ctx, t, err)
	}
	defer func() {
		_ = os.Chmod(w.root, 0o700) // the next job with this user id must not reach the files
		a.release()
	}()
	if err := r.prepare(ctx, t, w); err != nil {
		return nil, notStarted(ctx, t, err)
	}
	staged, _ := survey(w.scratch()) // the worker has just written it
	return r.runPrepared(ctx, t, w, a, staged)
}

// runPrepared is the rest of runIn, from the start of the command.
func (r *runner) runPrepared(ctx context.Context, t *work.Task, w *workspace, a account, staged fileSet) (j *journal, result error) {
	e, err := r.execute(ctx, t, w, a)
	if err != nil {
		return nil, err
	}
	t.Took, t.Output = e.Took, string(e.Stdout)
	cause := context.Cause(ctx)
	// Store the results unless the worker has lost the run, or is shutting down and the run did not succeed.
	mustStore := t.Results != nil && cause != work.ErrLost && (cause != work.ErrEnding || r.resultOf(t, &e, cause) == nil)
	if mustStore || t.Results == nil && r.mayLeaveResults(t, w) {
		left := e.settleStrays(t, w, a, staged)
		if r.resultOf(t, &e, cause) == nil {
			e.noteLosses(r.keepUnstored(t, w, a, left)...)
		}
		e.noteLosses(describeDeleted(t, left)...)
	}
	result = r.resultOf(t, &e, cause)
	t.Tail = withNotes(string(e.Stderr), slices.Concat(e.notes, r.problems(t, &e))...)
	t.Report = newReport(t, e.Result, slices.Concat(e.losses, e.unsavedNotes()))
	if !mustStore {
		return nil, result
	}
	// From here on, a restart of the worker does not lose the run.
	if j, err = r.newJournal(t, a, result); err != nil {
		return nil, &work.WorkerError{Err: err, Started: true}
	}
	j.Inputs = w.copied
	if !t.Audit {
		j.Followed = cmp.Or(t.LogAddress, w.log())
	}
	if err := saveJSON(w.journal(), j); err != nil {
		r.log.WarnContext(ctx, "cannot record the end of a run", "job", t.Id, "error", err)
	}
	return j, result
}

// mayLeaveResults reports whether a job without an output folder may have left results in its scratch directory, which
// is about to be deleted. That is not so for a worker's fixed command, which delivers results itself, or for a job that
// starts in the worker's own directory, which is not deleted.
func (r *runner) mayLeaveResults(t *work.Task, w *workspace) bool {
	return len(r.command) == 0 && !t.Audit && r.directoryFor(t, w) != ""
}

// prepare does all that can fail before the job's command starts.
func (r *runner) prepare(ctx context.Context, t *work.Task, w *workspace) error {
	if err := cmp.Or(checkDirectory(t), r.backlog.admit(t)); err != nil {
		return err
	}
	if t.Image != "" {
		if _, err := exec.LookPath(containerRuntime); err != nil {
			return workerCannot(fmt.Errorf("the job has an image: %w", err))
		}
	}
	if t.Image != "" || r.hasPrivateTmp() {
		if err := os.Mkdir(w.tmp(), 0o700); err != nil {
			return err
		}
	}
	if err := r.checkOutput(ctx, t); err != nil {
		return err
	}
	return r.stageIn(ctx, t, w, r.scratchSize, r.makeRoom)
}

// refusal is an error that keeps a job from starting, and that a retry would hit again.
type refusal struct{ error }

// workerCannot wraps a fault of the worker that affects only some jobs. The job is also postponed, so that the worker
// can run other jobs.
func workerCannot(err error) error { return &work.WorkerError{Err: &work.Postponed{Err: err}} }

// notStarted returns the result of a run that failed before its command started. Such a run is not charged.
func notStarted(ctx context.Context, t *work.Task, err error) error {
	_, isPostponed := errors.AsType[*work.Postponed](err)
	_, isFinal := errors.AsType[refusal](err)
	t.Took, t.Tail = time.Nanosecond, withNotes("", err.Error())
	switch cause := context.Cause(ctx); {
	case cause == work.ErrTime:
		return &work.Failure{Status: work.StatusTime, Final: true, NotStarted: true}
	case cause == work.ErrEnding:
		return &work.Postponed{Err: cause}
	case isPostponed:
		return err
	case isDiskFault(err):
		return workerCannot(err)
	}
	return &work.Failure{Status: statusIO, Final: isFinal, NotStarted: true}
}

// resultOf returns nil if the job succeeded. The cause is that of the run's context.
func (r *runner) resultOf(t *work.Task, e *execution, cause error) error {
	switch failure := failureOf(e.Result, cause); {
	case e.overLimit:
		return &work.Failure{Status: statusIO, Final: true}
	case failure == nil && (e.unsaved != nil || e.streamsAreCut):
		return &work.Failure{Status: statusIO, Final: true}
	case failure == nil && t.Audit && (e.unsent != nil || e.LogError != ""):
		return &work.Failure{Status: 1, Final: true}
	case r.refuses && e.Status == statusRefused && !e.Stopped && !e.TimedOut:
		return &work.Failure{Status: statusRefused, Final: true, Refused: true}
	default:
		return failure
	}
}

// NotePrefix begins each line that the worker adds to a job's standard error.
const NotePrefix = "acquired: "

// withNotes appends the worker's notes to the end of a job's standard error.
func withNotes(tail string, notes ...string) string {
	for _, note := range notes {
		tail = EndLine(tail) + NotePrefix + note + "\n"
	}
	return tail
}

// execution is how the processes of a run ended.
type execution struct {
	supervisor.Result
	// notes are for the job's log, such as the variables that were ignored.
	notes []string
	// losses are the notes on files that are not stored.
	losses []string
	// unsent says why the answers of an audit scan are incomplete.
	unsent error
	// unsaved says why the results are incomplete.
	unsaved error
	// streamsAreCut is set if the output for the job's folder or directory is incomplete, and overLimit if its files
	// exceeded the scratch size.
	streamsAreCut, overLimit bool
}

// settleStrays adds the strays that count as results to "out", and returns the others, by directory.
func (e *execution) settleStrays(t *work.Task, w *workspace, a account, staged fileSet) (left []*strays) {
	err := asUser(a.user, func() error {
		inScratch := findStrays(w.scratch(), staged)
		notes, losses, lost := inScratch.settle(t, staged)
		left = append(left, inScratch)
		if a.isTemporary {
			left = append(left, w.findHomeStrays(t))
		}
		e.notes = append(e.notes, notes...)
		e.noteLosses(losses...)
		if errors.Is(lost, errRemovedInputs) && failureOf(e.Result, nil) != nil {
			return nil // it would hide the cause of the failure
		}
		e.unsaved = cmp.Or(e.unsaved, lost)
		return nil
	})
	if err != nil && t.Results != nil {
		e.noteLosses("cannot list the files that are deleted with the scratch directory: " + err.Error())
	}
	return left
}

func (e *execution) unsavedNotes() []string {
	if e.unsaved == nil {
		return nil
	}
	return []string{"the results are incomplete: " + e.unsaved.Error()}
}

// problems returns notes for the job's log on what went wrong around its command.
func (r *runner) problems(t *work.Task, e *execution) (notes []string) {
	switch {
	case e.StartError != "":
		notes = append(notes, e.StartError)
	case e.LogError != "":
		notes = append(notes, "the log file is incomplete: "+e.LogError)
	}
	switch limit := t.Size.GetMemoryMib(); {
	case e.OutOfMemory && limit > 0:
		notes = append(notes, fmt.Sprintf("out of memory: the job exceeded its limit of %d MiB", limit))
	case e.OutOfMemory:
		notes = append(notes, "out of memory: the worker had too little, and a process of the job was killed; request enough with --memory")
	}
	if e.overLimit {
		notes = append(notes, fmt.Sprintf("the job's files exceeded the worker's limit of %d MiB for a scratch directory", r.scratchSize>>20))
	}
	notes = append(notes, e.unsavedNotes()...)
	if e.unsent != nil {
		notes = append(notes, "the answers are incomplete: "+e.unsent.Error())
	}
	return notes
}

// execute runs the job's command in a workspace that has its inputs. An error is not the job's fault.
func (r *runner) execute(ctx context.Context, t *work.Task, w *workspace, a account) (e execution, err error) {
	submission, unknown, err := r.submissionOf(ctx, t)
	if err != nil {
		return e, notStarted(ctx, t, err)
	}
	log, err := r.openLog(t, w)
	if err != nil {
		return e, &work.WorkerError{Err: err}
	}
	defer log.File.Close()
	streams, err := streamLogs(t, w)
	for _, stream := range streams {
		defer stream.File.Close()
	}
	var replace map[string]string
	if err == nil && a.isTemporary && t.Image != "" {
		replace, err = nameTemporaryUser(w, a.user.Uid)
	}
	if err == nil && a.isTemporary {
		err = os.Mkdir(w.userHome(), 0o700)
	}
	if err = cmp.Or(err, w.handOver(a.user)); err != nil {
		return e, &work.WorkerError{Err: fmt.Errorf("scratch directory: %w", err)}
	}
	outputs := r.openOutputFiles(t, a)
	defer outputs.close()
	var gpus []string
	if r.gpus.managed {
		gpus = r.gpus.take(int(t.Size.GetGpus()))
		defer r.gpus.release(gpus)
	}
	env, notes := r.environmentFor(t, w, a, gpus, submission)
	notes = append(notes, unknown...)
	directory := r.directoryFor(t, w)
	finish := t.Stream(ctx, growingFile{log.File})
	limited, wasOverLimit := r.watchSize(ctx, w)
	supervisors := &r.supervisors
	if a.isTemporary {
		supervisors = &r.temporarySupervisors
	}
	result, started, err := supervisors.Run(limited, supervisor.Job{
		Command: r.commandFor(t, w, directory), Dir: directory, Env: env, Replace: replace,
		Limits: supervisor.Limits{Cgroups: r.cgroups, CoreThousandths: t.Size.GetCoreThousandths(), MemoryMiB: t.Size.GetMemoryMib()},
		Input:  t.Payload, User: a.user, Private: a.isTemporary,
		NoSetuid: a.isTemporary && t.Image == "", // Apptainer may need it, and forbids it inside
		Limit:    time.Duration(t.TimeLimitSeconds) * time.Second, Grace: killAfter,

		MergeStderr: outputs.haveBothStreams(),
	}, slices.Concat(streams, outputs.logs, []supervisor.Log{log})...)
	e = execution{Result: result, notes: append(notes, outputs.notes...), overLimit: wasOverLimit(), unsent: finish()}
	// FailedLogs has indexes into the logs passed above: first streams, then outputs.logs, then log.
	isCutInScratch := len(result.FailedLogs) > 0 && result.FailedLogs[0] < len(streams)
	isCut := len(result.FailedLogs) > 0 && result.FailedLogs[0] < len(streams)+len(outputs.logs)
	e.streamsAreCut = isCutInScratch || isCut && outputs.areRequired
	if t.Results == nil && !isCut { // with results, it is the file in the output folder
		t.LogAddress = cmp.Or(t.LogAddress, outputs.address())
	}
	t.OutputBytes = growingFile{log.File}.Size()
	switch {
	case err != nil:
		return e, &work.WorkerError{Err: err, Started: started}
	case e.StartError != "" && r.isOwnFault(e.Errno):
		return e, &work.WorkerError{Err: errors.New(e.StartError)}
	case e.Stopped || e.TimedOut || e.overLimit:
	case isCutInScratch && e.LogErrno != 0:
		return e, &work.WorkerError{Err: fmt.Errorf("scratch directory: %w", e.LogErrno), Started: true}
	case e.Status != 0:
		if err := checkSpace(r.parent()); err != nil { // the likely reason
			return e, &work.WorkerError{Err: fmt.Errorf("scratch directory: %w", err), Started: true}
		}
	case t.Results != nil && isFull(r.parent()): // many scripts ignore failed writes
		return e, &work.WorkerError{Err: fmt.Errorf("scratch directory: %w", syscall.ENOSPC), Started: true}
	}
	return e, nil
}

// environmentFor returns the variables of a run, and notes on those of the job that were ignored.
func (r *runner) environmentFor(t *work.Task, w *workspace, a account, gpus []string, submission jobspec.Submission) (env, notes []string) {
	assigned := reservedVariables(t, w.scratch())
	maps.DeleteFunc(assigned, func(_, value string) bool { return value == "" })
	if r.gpus.managed {
		assigned[gpuVariable] = strings.Join(gpus, ",")
	}
	run := r.slurmRun(t, a, r.directoryFor(t, w))
	run.Submission = submission
	defaults := sbatch.Variables(t.Script, run)
	maps.Copy(defaults, a.variables)
	if a.user == nil {
		// The job shares the worker's home directory, where acquired would find the worker's context.
		defaults["ACQUIRED_HOME"] = filepath.Join(w.job(), "home")
	}
	if a.isTemporary {
		defaults["HOME"] = w.userHome()
	}
	if r.hasPrivateTmp() {
		defaults["TMPDIR"] = w.tmp()
	}
	if t.Image != "" && !slices.ContainsFunc(t.Environment, func(v *pb.Metadatum) bool { return v.Key == "TMPDIR" }) {
		defaults["APPTAINERENV_TMPDIR"] = "/tmp" // the worker's does not exist in the container
	}
	return r.env.forJob(t, defaults, assigned, len(r.command) > 0)
}

// openLog opens the file from which a run's output is sent to followers, or its answers to the cluster.
func (r *runner) openLog(t *work.Task, w *workspace) (log supervisor.Log, err error) {
	log.Stdout, log.Stderr = true, !t.Audit
	if r.logs == "" || t.Audit {
		log.Limit = maxLog
		log.File, err = os.OpenFile(w.log(), os.O_RDWR|os.O_CREATE, 0o600)
		return log, err
	}
	mode := os.FileMode(0o666)
	if r.isolates() {
		mode = 0o600
	}
	name := filepath.Join(r.logs, fmt.Sprintf("%s-%d.log", t.Id, t.Run))
	if log.File, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, mode); err != nil {
		return log, fmt.Errorf("--logs: %w", err)
	}
	t.LogAddress = log.File.Name()
	return log, nil
}

// growingFile implements work.Source.
type growingFile struct{ *os.File }

func (f growingFile) Size() int64 {
	info, err := f.Stat()
	if err != nil {
		return 0
	}
	return info.Size()
}

// refusal says why the worker does not run a job, or is empty.
func (r *runner) refusal(t *work.Task) string {
	switch {
	case len(r.command) > 0 && (len(t.Script) > 0 || t.Directory != "" || t.Image != ""):
		return "this queue's worker runs a fixed command, so a job cannot choose a script, directory or image"
	case len(r.command) == 0 && len(t.Command) == 0 && len(t.Script) == 0:
		return "the job has no command"
	}
	return ""
}

// isOwnFault reports whether it is the worker's fault that a command could not be started. An error that a submitter
// can cause never counts, because one job could then take every worker out of service.
func (r *runner) isOwnFault(errno syscall.Errno) bool {
	switch errno {
	case syscall.E2BIG, syscall.EINVAL: // the job's arguments or variables
		return false
	case syscall.EAGAIN, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE:
		return true
	}
	return len(r.command) > 0
}

// failureOf returns nil if the job succeeded. The cause is that of the run's context.
func failureOf(result supervisor.Result, cause error) error {
	switch {
	case result.StartError != "":
		return &work.Failure{Status: statusMissing}
	case result.TimedOut, result.Stopped && cause == work.ErrTime:
		return work.ErrTime
	case result.Stopped && result.Status == 0: // it exited cleanly on TERM, but did not finish
		return &work.Failure{Status: 128 + int32(syscall.SIGTERM)}
	case result.OutOfMemory && !result.Stopped: // a script goes on after a killed command, and may end with any status
		return &work.Failure{Status: statusKilled}
	case result.Status == 0:
		return nil
	}
	return &work.Failure{Status: int32(result.Status), Again: result.Status == statusAgain}
}

// EndLine ends the last line of a text, if there is one.
func EndLine(s string) string {
	if s == "" || s[len(s)-1] == '\n' {
		return s
	}
	return s + "\n"
}
