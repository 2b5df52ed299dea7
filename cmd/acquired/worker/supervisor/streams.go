package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"time"
)

// drainTimeout limits how long output is read after a job has ended. The pipes may never close, because the job may
// have passed them to an unrelated process.
const drainTimeout = 5 * time.Second

// buffers are the copy buffers for standard output and error. They can be global because a supervisor runs one job at a
// time.
var buffers [2][32 << 10]byte

// streams are the standard input, output and error of a job.
type streams struct {
	jobEnds, ownEnds []*os.File
	copying          sync.WaitGroup
	stdout, stderr   tail
	logs             []*logWriter
}

func openStreams(job *Job, logs []*logWriter) (*streams, error) {
	s := &streams{logs: logs}
	for descriptor := range 3 {
		own, theirs, err := os.Pipe()
		if err != nil {
			return nil, err
		}
		if descriptor == 0 {
			own, theirs = theirs, own
		}
		if job.User != nil {
			_ = theirs.Chown(int(job.User.Uid), int(job.User.Gid)) // lets it open /dev/stdout; not all systems can
		}
		s.jobEnds, s.ownEnds = append(s.jobEnds, theirs), append(s.ownEnds, own)
	}
	go func() {
		_, _ = s.ownEnds[0].Write(job.Input) // the job need not read it
		s.ownEnds[0].Close()
	}()
	stdout, stderr := []io.Writer{&s.stdout}, []io.Writer{&s.stderr}
	for _, log := range logs {
		if log.Stdout {
			stdout = append(stdout, log)
		}
		if log.Stderr {
			stderr = append(stderr, log)
		}
	}
	for i, to := range [][]io.Writer{stdout, stderr} {
		// Hiding the file's WriteTo method keeps it from allocating a buffer.
		s.copying.Go(func() {
			_, _ = io.CopyBuffer(io.MultiWriter(to...), struct{ io.Reader }{s.ownEnds[i+1]}, buffers[i][:])
		})
	}
	return s, nil
}

type logWriter struct {
	Log
	mu      sync.Mutex
	written int64
	err     error
}

// Write never fails: a job whose output is no longer read would hang.
func (w *logWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch w.written += int64(len(p)); {
	case w.err != nil:
	case w.Limit != 0 && w.written > w.Limit:
		w.err = fmt.Errorf("the output exceeds the limit of %d MiB", w.Limit>>20)
	default:
		_, w.err = w.File.Write(p)
	}
	return len(p), nil
}

// finish reads the remaining output, adds it to the result, and closes all files.
func (s *streams) finish(result *Result) {
	for i := range s.jobEnds {
		s.jobEnds[i].Close()
		_ = s.ownEnds[i].SetReadDeadline(time.Now().Add(drainTimeout)) // that of the input may be closed
	}
	s.copying.Wait()
	result.Stdout, result.Stderr = s.stdout, s.stderr
	for _, own := range s.ownEnds {
		own.Close()
	}
	for i, log := range s.logs {
		if err := cmp.Or(log.err, log.File.Close()); err != nil {
			errno, _ := errors.AsType[syscall.Errno](err)
			result.LogError, result.FailedLogs, result.LogErrno = err.Error(), append(result.FailedLogs, i), cmp.Or(errno, result.LogErrno)
		}
	}
}

// tail keeps the last TailSize bytes written to it.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	if extra := len(*t) - TailSize; extra > 0 {
		*t = append((*t)[:0], (*t)[extra:]...)
	}
	return len(p), nil
}
