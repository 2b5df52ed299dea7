package supervisor

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Serve acts as a supervisor and exits, if a Pool started this process. Otherwise it returns at once.
func Serve() {
	if len(os.Args) != 2 || os.Args[1] != argument {
		return
	}
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, "job supervisor:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func serve() error {
	// Catch and discard these signals, because only the worker may stop a job. Ignoring them instead would not do,
	// because the job would inherit that.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	runtime.LockOSThread() // the parent-death signal belongs to the thread that starts the job
	if err := adoptOrphans(); err != nil {
		return err
	}
	syscall.CloseOnExec(fileSocket)
	worker, results := listen(os.Stdin), gob.NewEncoder(os.Stdout)
	var limits cgroup
	defer limits.remove()
	for req := range worker.jobs {
		result, err := runJob(req, worker, &limits)
		if err == nil {
			err = results.Encode(result)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// control delivers the worker's requests. stop is closed when the worker asks to stop the job. jobs and orphaned are
// closed when the worker has gone.
type control struct {
	jobs           chan request
	stop, orphaned chan struct{}
}

func listen(from io.Reader) control {
	c := control{make(chan request), make(chan struct{}), make(chan struct{})}
	go func() {
		defer close(c.jobs)
		defer close(c.orphaned)
		for requests := gob.NewDecoder(from); ; {
			var req request
			switch err := requests.Decode(&req); {
			case err != nil:
				return
			case req.Stop:
				close(c.stop)
			default:
				c.jobs <- req
			}
		}
	}()
	return c
}

// runJob runs one job, and leaves none of its processes or open files behind. After an error, the supervisor must exit.
func runJob(req request, worker control, limits *cgroup) (result Result, err error) {
	logs, err := receiveLogs(req.Logs)
	if err != nil {
		return result, err
	}
	streams, err := openStreams(&req.Job, logs)
	if err != nil {
		return result, err
	}
	if err := replaceFiles(req.Job.Replace); err != nil {
		return result, err
	}
	if err := limits.prepare(req.Job.Limits); err != nil {
		return result, err
	}
	if _, err := os.Stdout.Write([]byte{0}); err != nil { // from here on, the job may have begun
		return result, err
	}
	files := streams.jobEnds
	if req.Job.MergeStderr {
		files = []*os.File{files[0], files[1], files[1]}
	}
	killsBefore := limits.memoryKills() // the previous job may have used the same cgroup
	begin := time.Now()
	if pid, err := start(&req.Job, files, limits); err != nil {
		result.StartError = err.Error()
		result.Errno, _ = errors.AsType[syscall.Errno](err)
	} else {
		result = supervise(pid, &req.Job, worker, limits)
	}
	result.Took = time.Since(begin)
	result.OutOfMemory = limits.memoryKills() > killsBefore
	streams.finish(&result)
	return result, nil
}

func start(job *Job, files []*os.File, limits *cgroup) (pid int, err error) {
	program := job.Command[0]
	if job.Dir == "" || !strings.Contains(program, "/") { // otherwise it is relative to Dir
		if program, err = exec.LookPath(program); err != nil {
			return 0, err
		}
	}
	if job.Dir != "" { // or the error would blame the program
		if _, err := os.Stat(job.Dir); errors.Is(err, os.ErrNotExist) {
			return 0, fmt.Errorf("the directory %s does not exist on the worker", job.Dir)
		}
	}
	attributes := processAttributes()
	attributes.Credential = job.User
	leave, err := limits.enter(attributes)
	defer leave()
	if err != nil {
		return 0, err
	}
	if job.NoSetuid {
		if err := forbidSetuid(); err != nil {
			return 0, err
		}
	}
	if job.Private {
		defer syscall.Umask(syscall.Umask(0o077))
	}
	// A nil environment would be the supervisor's.
	process, err := os.StartProcess(program, job.Command, &os.ProcAttr{Dir: job.Dir, Env: append([]string{}, job.Env...), Files: files, Sys: attributes})
	if err != nil {
		return 0, err
	}
	defer process.Release() // reap waits for it
	return process.Pid, nil
}

// supervise waits until the command and all its descendants have ended.
func supervise(pid int, job *Job, worker control, limits *cgroup) (result Result) {
	exited, empty := make(chan struct{}), make(chan struct{})
	var status int
	used := meter{statFile: limits.memoryStatFile()}
	go used.sampleUntil(empty)
	go func() {
		defer close(empty)
		reap(pid, &used, func(s int) {
			status = s
			close(exited)
		})
	}()

	grace := job.Grace
	select {
	case <-exited: // it may have left processes behind
	case <-worker.stop:
		result.Stopped = true
	case <-time.After(job.Limit):
		result.TimedOut = true
	case <-worker.orphaned:
		grace = 0 // the job may be started again at any moment
	}
	// TERM is sent once, so that the programs that a job starts to save its state can finish.
	if grace > 0 {
		signalJob(pid, syscall.SIGTERM, syscall.SIGCONT)
		select {
		case <-empty:
		case <-worker.orphaned:
		case <-time.After(grace):
		}
	}
	for { // processes can fork between two rounds
		signalJob(pid, syscall.SIGKILL)
		select {
		case <-empty:
			result.Status = status
			result.PeakMemory, result.CPUTime = used.peakMemory(), used.cpu
			return result
		case <-time.After(killInterval):
		}
	}
}

const killInterval = 50 * time.Millisecond

// reap waits for children, adopted ones included, until there are none. It calls exited with the
// status of the one with the pid.
func reap(pid int, used *meter, exited func(status int)) {
	for {
		var status syscall.WaitStatus
		var usage syscall.Rusage
		child, err := syscall.Wait4(-1, &status, 0, &usage)
		if errors.Is(err, syscall.EINTR) {
			continue
		}
		if err != nil {
			return
		}
		used.addEnded(&usage)
		if child == pid {
			code := status.ExitStatus()
			if status.Signaled() {
				code = 128 + int(status.Signal())
			}
			exited(code)
			pid = 0 // a later descendant may get the same number
		}
	}
}
