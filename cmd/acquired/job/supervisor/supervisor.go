// Package supervisor runs one job under a process of its own, so that no part of the job outlives
// its cancellation, its time limit or its worker.
//
// The worker starts its own executable again as the supervisor and talks to it through two pipes.
// The supervisor measures the run, collects its output and enforces its time limit even while the
// worker is suspended. When the worker dies, its end of the pipe closes and the supervisor kills
// the job.
package supervisor

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Job is a command to run.
type Job struct {
	Command, Env []string
	Input        []byte
	// Dir is where it starts; empty is the caller's directory.
	Dir    string
	Limits Limits
	// User is who runs it; nil is the caller.
	User *syscall.Credential
	// Limit is the time limit, and Grace the time between TERM and KILL.
	Limit, Grace time.Duration
}

// Cgroups are the directories below which jobs get their cgroups: one for each controller with
// cgroup v1, and the same for both with v2.
type Cgroups struct{ CPU, Memory string }

// Limits are enforced unless Cgroups is zero. Without MemoryMiB, memory is not limited.
type Limits struct {
	Cgroups
	CoreThousandths, MemoryMiB uint64
}

// Result says how a job ended. None of its processes is left.
type Result struct {
	// StartError says why the command could not be started, and Errno has the system's error if
	// there was one.
	StartError string
	Errno      syscall.Errno
	// Status is the command's exit status, or 128 plus the signal that killed it.
	Status int
	// Stopped and TimedOut mean that the command was still running when the context ended, or at
	// the time limit.
	Stopped, TimedOut bool
	// OutOfMemory means that one of its processes was killed at the memory limit.
	OutOfMemory bool
	// Took is the time until its last process ended.
	Took time.Duration
	// Stdout and Stderr are the last TailSize bytes of each.
	Stdout, Stderr []byte
	// LogError says why a log is incomplete.
	LogError string
}

// TailSize is how many bytes of each output stream a Result has. It is more than the cluster
// stores, so that the cut is made, and marked, in one place.
const TailSize = 4 << 10

const (
	// argument makes the executable a supervisor.
	argument = "--supervise-job"
	// firstLog is the descriptor at which the supervisor finds the first log file.
	firstLog = 3
	// killTimeout is how long processes may take to die after KILL.
	killTimeout = time.Minute
)

// request is what the worker sends first. Any byte after it stops the job.
type request struct {
	Job  Job
	Logs []Selection
}

// A Log is a file that gets a copy of a job's output.
type Log struct {
	File *os.File
	Selection
}

// Selection says which streams a Log gets, and how many bytes at most; 0 is no limit.
type Selection struct {
	Stdout, Stderr bool
	Limit          int64
}

// Run runs a job until it ends, and stops it when ctx does. Its output is copied to the logs.
// An error is a failure of the supervisor, and started then reports whether the job
// may have begun. The program's main function must call Serve.
func Run(ctx context.Context, job Job, logs ...Log) (result Result, started bool, err error) {
	self, err := executable()
	if err != nil {
		return result, false, err
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, self, argument)
	cmd.Args[0] = "acquired"
	// The job's environment must not reach a process that has the worker's privileges.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	cmd.Stdout, cmd.Stderr = &out, os.Stderr
	// In its own session, it gets no signals from the worker's terminal.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	req := request{Job: job}
	for _, log := range logs {
		cmd.ExtraFiles, req.Logs = append(cmd.ExtraFiles, log.File), append(req.Logs, log.Selection)
	}
	control, err := cmd.StdinPipe()
	if err != nil {
		return result, false, err
	}
	sent := make(chan struct{})
	cmd.WaitDelay = job.Grace + killTimeout
	cmd.Cancel = func() error {
		go func() {
			<-sent
			_, _ = control.Write([]byte{0}) // it may have ended
		}()
		return nil
	}
	if err := cmd.Start(); err != nil {
		if ctx.Err() != nil {
			return Result{Stopped: true}, false, nil
		}
		return result, false, fmt.Errorf("start the job's supervisor: %w", err)
	}
	_ = gob.NewEncoder(control).Encode(req) // it fails if the supervisor died, which Wait reports
	close(sent)
	waitErr := cmd.Wait()
	started = len(out.Next(1)) == 1
	if gob.NewDecoder(&out).Decode(&result) != nil {
		killSession(cmd.Process.Pid)
		return result, started, fmt.Errorf("the job's supervisor ended without a result: %v", waitErr)
	}
	return result, started, nil
}
