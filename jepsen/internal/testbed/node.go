package testbed

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Node is one machine: a network namespace, a disk, a clock, and an agent that may be running.
type Node struct {
	ID string
	// Number counts from 1.
	Number int
	Host   *Host
	Disk   *Disk
	// Program is the binary that Start runs.
	Program string
	// Standby is set for a member that must never vote.
	Standby bool

	cluster *Cluster
	config  string
	diskKey string
	clock   *os.File
	logFile *os.File

	mu    sync.Mutex
	agent *agent
	lines []string
}

// agent is one run of the program. Node.mu guards it.
type agent struct {
	process *os.Process
	paused  bool
	// mayExit is set when an exit is the expected result of a fault.
	mayExit bool
	leading bool
	since   time.Time // when it began to lead
	exited  chan struct{}
	status  int
}

// Address returns where the node serves gRPC.
func (n *Node) Address() string { return hostAddress(n.Number) + ":7400" }

// Start starts the agent, unless it is running.
func (n *Node) Start() error {
	if n.Running() {
		return nil
	}
	cmd := exec.Command(n.Program, "agent", "--config", n.config)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.ExtraFiles = append(make([]*os.File, clockFD-3), n.clock) // the first is descriptor 3
	output, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	cmd.Stdout = cmd.Stderr
	if err := n.Host.Start(cmd); err != nil {
		return fmt.Errorf("start %s: %w", n.ID, err)
	}
	a := &agent{process: cmd.Process, exited: make(chan struct{})}
	n.mu.Lock()
	n.agent = a
	n.mu.Unlock()
	n.cluster.observe(n, Following)
	go n.supervise(a, cmd, output)
	return nil
}

// supervise follows the log of an agent until it exits.
func (n *Node) supervise(a *agent, cmd *exec.Cmd, output io.Reader) {
	isExcused := false
	for lines := bufio.NewReader(output); ; {
		line, err := lines.ReadString('\n')
		if line != "" {
			n.logLine(a, line)
			isExcused = isExcused || excusesExit(line)
		}
		if err != nil {
			break
		}
	}
	_ = cmd.Wait() // the status says how it ended
	n.cluster.observe(n, Down)
	n.mu.Lock()
	a.status = cmd.ProcessState.ExitCode()
	if !a.mayExit && !isExcused {
		n.cluster.crashed(&Crash{Node: n.ID, Status: cmd.ProcessState.String(), Log: strings.Join(n.lines[max(0, len(n.lines)-5):], "    ")})
	}
	n.mu.Unlock()
	close(a.exited)
}

// excusesExit reports whether a line gives a reason for which an agent exits on purpose: it was paused for long in
// the middle of a write, or its log has no room on a full disk.
func excusesExit(line string) bool {
	isLogFull := strings.Contains(line, `error="log store `) && strings.Contains(line, "no space left on device")
	return isLogFull || strings.Contains(line, "the disk hangs")
}

func (n *Node) logLine(a *agent, line string) {
	_, _ = n.logFile.WriteString(line) // the verdict does not depend on the file
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, line)
	// No fault damages a disk or brings back an old one, so this is wrong even if the agent may exit.
	if strings.Contains(line, "quarantined: ") || strings.Contains(line, "is in quarantine") {
		n.cluster.crashed(&Crash{Node: n.ID, Status: "its current disk is in quarantine", Log: line})
	}
	if !strings.Contains(line, `msg="leadership changed"`) {
		return
	}
	a.leading, a.since = strings.Contains(line, "leader=true"), time.Now()
	if a.leading {
		n.cluster.observe(n, Leading)
	} else {
		n.cluster.observe(n, Following)
	}
}

// AgentPID returns the process id of the node's last agent, or 0 if it has had none.
func (n *Node) AgentPID() int {
	a := n.current()
	if a.process == nil {
		return 0
	}
	return a.process.Pid
}

func (n *Node) current() agent {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.agent == nil {
		return agent{}
	}
	return *n.agent
}

// Running reports whether the agent has a process, paused or not.
func (n *Node) Running() bool {
	a := n.current()
	select {
	case <-a.exited:
		return false
	default:
		return a.process != nil
	}
}

// Active reports whether the agent is running and not paused.
func (n *Node) Active() bool { return n.Running() && !n.current().paused }

// ExitStatus returns the status of an agent that has exited, or -1 if a signal killed it.
func (n *Node) ExitStatus() int { return n.current().status }

// ExpectExit declares that the running agent may exit. Any other exit invalidates the run.
func (n *Node) ExpectExit() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.agent != nil {
		n.agent.mayExit = true
	}
}

// Terminate asks the agent to shut down.
func (n *Node) Terminate() error {
	n.ExpectExit()
	return n.current().process.Signal(syscall.SIGTERM)
}

// Kill kills the agent, if it is running, and waits until it is gone.
func (n *Node) Kill() {
	n.ExpectExit()
	if a := n.current(); a.process != nil {
		_ = a.process.Kill() // it may have exited already
		<-a.exited
	}
}

// Pause sends SIGSTOP to the agent.
func (n *Node) Pause() error { return n.setPaused(true, syscall.SIGSTOP) }

// Resume sends SIGCONT to the agent.
func (n *Node) Resume() error { return n.setPaused(false, syscall.SIGCONT) }

func (n *Node) setPaused(paused bool, signal syscall.Signal) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.agent.paused = paused
	switch {
	case paused:
		n.cluster.observe(n, Paused)
	case n.agent.leading:
		n.cluster.observe(n, Leading)
	default:
		n.cluster.observe(n, Following)
	}
	return n.agent.process.Signal(signal)
}

// Stopped reports whether the kernel shows the agent as stopped.
func (n *Node) Stopped() bool {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.current().process.Pid))
	return strings.Contains(string(stat), ") T ")
}

// SetClock steps the wall clock of an agent that Build built. The clock of the
// machine does not change.
func (n *Node) SetClock(offset time.Duration) error {
	_, err := n.clock.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(offset/time.Second)), 0)
	return err
}

// Count returns how many lines with a text the node has logged.
func (n *Node) Count(text string) (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, line := range n.lines {
		if strings.Contains(line, text) {
			count++
		}
	}
	return count
}

// Watch returns a function that reports whether the node has logged a text since this call.
func (n *Node) Watch(text string) (logged func() bool) {
	before := n.Count(text)
	return func() bool { return n.Count(text) > before }
}
