package compute

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"acquired/client"
	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// process is a run of the command line in the background.
type process struct {
	cmd  *exec.Cmd
	done chan struct{}
	mu   sync.Mutex
	log  bytes.Buffer
}

// background starts the command line, and interrupts it when the test ends.
func background(t testing.TB, c *cluster.Cluster, env []string, args ...string) *process {
	t.Helper()
	cmd := c.Command(context.Background(), args...)
	cmd.Env = append(cmd.Env, env...)
	return start(t, cmd)
}

// start starts a command, and interrupts it when the test ends.
func start(t testing.TB, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{cmd: cmd, done: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr, p.cmd.WaitDelay = p, p, time.Second
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.cmd.Wait() // the tests kill it
		close(p.done)
	}()
	t.Cleanup(func() {
		p.signal(syscall.SIGTERM)
		if log := p.output(); t.Failed() {
			t.Logf("%q:\n%s", cmd.Args, log[max(0, len(log)-3000):])
		}
	})
	return p
}

func (p *process) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.Write(b)
}

func (p *process) output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.String()
}

// signal signals the process, and waits for its end.
func (p *process) signal(s syscall.Signal) {
	_ = p.cmd.Process.Signal(s) // it may have ended
	<-p.done
}

var poll = testutil.Poller{Timeout: 5 * time.Minute, Interval: 50 * time.Millisecond}

// counts returns the job counts of a queue, or nil while the cluster does not answer.
func counts(t testing.TB, c *client.Client, queue string) *pb.QueueDescription {
	res, err := c.Job.Queues(t.Context(), &pb.QueuesRequest{Under: queue})
	if err != nil {
		return nil
	}
	return res.Queues[0]
}

func write(t testing.TB, name, content string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(content), 0o755); err != nil {
		t.Fatal(err)
	}
	return name
}
