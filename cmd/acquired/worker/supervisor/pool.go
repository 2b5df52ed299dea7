package supervisor

import (
	"bufio"
	"cmp"
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"
)

// idleTimeout is how long a supervisor waits for another job.
const idleTimeout = 10 * time.Second

// A Pool runs jobs and reuses their supervisors, which take far longer to start than a short job
// does to run. The zero value is ready. Idle supervisors exit after a while, or with this process.
type Pool struct {
	mu   sync.Mutex
	idle []*process
}

// Run runs a job until it ends, and stops it when ctx does. Its output is copied to the logs.
// An error is a failure of the supervisor, and started then reports whether the job
// may have begun. The program's main function must call Serve.
func (p *Pool) Run(ctx context.Context, job Job, logs ...Log) (result Result, started bool, err error) {
	for ctx.Err() == nil {
		var s *process
		ownMounts := len(job.Replace) > 0 // such a supervisor serves only one job
		if !ownMounts {
			s = p.take()
		}
		reused := s != nil
		if !reused {
			if s, err = startProcess(ownMounts); err != nil {
				return result, false, fmt.Errorf("cannot start the job's supervisor: %w", err)
			}
		}
		result, started, err = s.run(ctx, job, logs)
		switch {
		case err != nil:
			_ = s.cmd.Process.Kill() // it has usually died
			err = fmt.Errorf("the job's supervisor exited without a result: %v (%v)", s.close(), err)
			killSession(s.cmd.Process.Pid)
			if reused && !started { // it died while it was idle
				continue
			}
		case ownMounts || ctx.Err() != nil: // it may have been told to stop
			_ = s.close()
		default:
			p.put(s)
		}
		return result, started, err
	}
	return Result{Stopped: true}, false, nil
}

// take returns the supervisor that was used last, or nil.
func (p *Pool) take() *process {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return nil
	}
	s := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	s.expiry.Stop()
	return s
}

func (p *Pool) put(s *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, s)
	s.expiry = time.AfterFunc(idleTimeout, func() {
		if p.remove(s) {
			_ = s.close()
		}
	})
}

// remove reports whether the supervisor was still idle.
func (p *Pool) remove(s *process) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.idle, s)
	if i >= 0 {
		p.idle = slices.Delete(p.idle, i, i+1)
	}
	return i >= 0
}

// process is the worker's side of a supervisor.
type process struct {
	cmd *exec.Cmd
	// control carries the requests. Closing it makes the supervisor kill its job and exit.
	control  io.Closer
	requests *gob.Encoder
	// output has a byte when a job starts, and then its result.
	output  *bufio.Reader
	results *gob.Decoder
	files   *os.File
	expiry  *time.Timer
}

func startProcess(ownMounts bool) (*process, error) {
	self, err := executable()
	if err != nil {
		return nil, err
	}
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	cmd := exec.Command(self, argument)
	cmd.Args[0] = "acquired"
	// The job's environment must not reach a process that has the worker's privileges.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	cmd.Stderr, cmd.ExtraFiles = os.Stderr, []*os.File{theirs}
	// In its own session, it gets no signals from the worker's terminal.
	cmd.SysProcAttr = supervisorAttributes(ownMounts)
	control, controlErr := cmd.StdinPipe()
	stdout, stdoutErr := cmd.StdoutPipe()
	if err = cmp.Or(controlErr, stdoutErr); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		ours.Close()
		return nil, err
	}
	output := bufio.NewReader(stdout)
	return &process{cmd: cmd, control: control, requests: gob.NewEncoder(control), output: output, results: gob.NewDecoder(output), files: ours}, nil
}

func (s *process) run(ctx context.Context, job Job, logs []Log) (result Result, started bool, err error) {
	sent, ended := make(chan struct{}), make(chan struct{})
	defer close(ended)
	defer context.AfterFunc(ctx, func() {
		go func() {
			<-sent
			_ = s.requests.Encode(request{Stop: true}) // it may have ended
		}()
		select {
		case <-ended:
		case <-time.After(job.Grace + killTimeout):
			_ = s.cmd.Process.Kill()
		}
	})()
	req := request{Job: job}
	for _, log := range logs {
		req.Logs = append(req.Logs, log.Selection)
	}
	if err = sendFiles(s.files, logs); err == nil {
		err = s.requests.Encode(req)
	}
	close(sent)
	if err == nil {
		_, err = s.output.ReadByte()
	}
	if err != nil {
		return result, false, err
	}
	err = s.results.Decode(&result)
	return result, true, err
}

// close waits until the supervisor has exited, and returns how.
func (s *process) close() error {
	s.control.Close()
	s.files.Close()
	return s.cmd.Wait()
}
