package testbed

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// BuildService builds the example of a paid service into dir, with reservations that expire after three
// seconds. It uses a Go overlay file if overlay is not empty.
func BuildService(dir, overlay string) (binary string, err error) {
	const example, lifetime = "acquired/client/examples/llm", "10 * time.Minute"
	found, err := run("go", "list", "-f", "{{.Dir}}", example)
	if err != nil {
		return "", err
	}
	source, err := os.ReadFile(filepath.Join(strings.TrimSpace(found), "main.go"))
	if err != nil {
		return "", err
	}
	if bytes.Count(source, []byte(lifetime)) != 1 {
		return "", fmt.Errorf("%s no longer reserves for %s: update BuildService", example, lifetime)
	}
	binary = filepath.Join(dir, "llm")
	source = bytes.Replace(source, []byte(lifetime), []byte("3 * time.Second"), 1)
	if err := os.WriteFile(binary+".go", source, 0o600); err != nil {
		return "", err
	}
	args := []string{"build", "-o", binary}
	if overlay != "" {
		args = append(args, "-overlay", overlay)
	}
	_, err = run("go", append(args, binary+".go")...)
	return binary, err
}

// Replica is a process of the paid service, on the loopback device of the runner's network namespace.
type Replica struct {
	program, address, contextFile string
	log                           *os.File

	mu      sync.Mutex
	process *os.Process
	exited  chan struct{}
}

// NewReplica returns a replica that calls as a principal, with the certificate from DialPrincipal.
func (c *Cluster) NewReplica(number int, principal string) (*Replica, error) {
	log, err := os.Create(filepath.Join(c.logDir, "service"+strconv.Itoa(number)+".log"))
	if err != nil {
		return nil, err
	}
	return &Replica{program: c.serviceProgram, address: "127.0.0.1:" + strconv.Itoa(8080+number), contextFile: c.contextOf(principal), log: log}, nil
}

// Dial connects to the replica, and starts it first if it is not running.
func (r *Replica) Dial(ctx context.Context) (net.Conn, error) {
	exited, err := r.start()
	if err != nil {
		return nil, err
	}
	for {
		conn, err := net.Dial("tcp", r.address)
		if err == nil {
			return conn, nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-exited:
			return nil, err
		case <-ctx.Done():
			return nil, err
		}
	}
}

func (r *Replica) start() (<-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-r.exited:
		r.process = nil
	default:
	}
	if r.process != nil {
		return r.exited, nil
	}
	cmd := exec.Command(r.program, "-listen", r.address)
	cmd.Env = append(os.Environ(), "ACQUIRED_CONTEXT="+r.contextFile)
	cmd.Stderr, cmd.SysProcAttr = r.log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_ = cmd.Wait() // it is killed, or cannot reach the cluster at startup
	}()
	r.process, r.exited = cmd.Process, exited
	return exited, nil
}

// Kill sends SIGKILL, and waits until the replica has exited.
func (r *Replica) Kill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.process != nil {
		_ = r.process.Kill() // it may have exited
		<-r.exited
	}
}
