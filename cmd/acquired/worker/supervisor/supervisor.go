// Package supervisor runs each job under a separate process, so that no part of the job outlives
// its cancellation, its time limit or its worker.
//
// The worker starts its own executable again as the supervisor, talks to it through two pipes, and
// passes it files through a socket. The supervisor runs one job at a time. It measures the run,
// collects its output and enforces its time limit even while the worker is suspended. When the
// worker dies, its end of the pipe closes and the supervisor kills the job.
package supervisor

import (
	"os"
	"syscall"
	"time"
)

// Job is a command to run.
type Job struct {
	Command, Env []string
	Input        []byte
	// MergeStderr makes standard error part of standard output, as 2>&1 does. Two pipes would lose the order of writes.
	MergeStderr bool
	// Dir is where it starts; empty is the caller's directory.
	Dir    string
	Limits Limits
	// User is who runs it; nil is the caller.
	User *syscall.Credential
	// Private sets the umask to 077.
	Private bool
	// NoSetuid keeps set-user-id programs from changing the job's user, on Linux. That also holds for later
	// jobs of the same supervisor, so give such jobs their own Pool.
	NoSetuid bool
	// Replace maps files to those that the job sees in their place, in its own mount namespace. It requires root.
	Replace map[string]string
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
	// OutOfMemory means that the kernel killed one of its processes, at its memory limit or because the machine ran out.
	// Without cgroups, that cannot be known.
	OutOfMemory bool
	// Took is the time until its last process ended.
	Took time.Duration
	// PeakMemory is the most anonymous and shared memory that its processes held at once, in bytes, or 0 if that is
	// unknown. CPUTime is their total.
	PeakMemory uint64
	CPUTime    time.Duration
	// Stdout and Stderr are the last TailSize bytes of each.
	Stdout, Stderr []byte
	// LogError says why a log is incomplete.
	LogError string
	// FailedLogs are the positions of the incomplete logs. LogErrno is set if a write to one of them failed,
	// and not if they only reached their limits.
	FailedLogs []int
	LogErrno   syscall.Errno
}

// TailSize is how many bytes of each output stream a Result has. It is more than the cluster
// stores, so that the cut is made, and marked, in one place.
const TailSize = 4 << 10

const (
	// argument makes the executable a supervisor.
	argument = "--supervise-job"
	// fileSocket is the descriptor from which the supervisor receives log files.
	fileSocket = 3
	// killTimeout is how long processes may take to die after KILL.
	killTimeout = time.Minute
)

// request starts a job, whose log files are on the socket. With Stop, it stops the current job
// instead, and is the last request.
type request struct {
	Job  Job
	Logs []Selection
	Stop bool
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
