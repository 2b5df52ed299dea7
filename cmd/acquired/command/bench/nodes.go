package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/cluster"
)

// nodes are the processes of a cluster that lasts as long as the benchmark.
type nodes struct {
	folder   string
	operator cli.ContextFile
	agents   []*agent
	// ctx is cancelled when an agent exits unexpectedly.
	ctx context.Context
	end context.CancelCauseFunc
}

type agent struct {
	process *exec.Cmd
	config  string
	log     string
	ended   chan struct{}
	// killed is set if bench kills the process on purpose.
	killed atomic.Bool
}

// startNodes starts a cluster in a temporary folder. The returned context is cancelled if a node exits
// unexpectedly.
func startNodes(ctx context.Context, count, basePort int) (*nodes, context.Context, error) {
	folder, err := os.MkdirTemp("", "acquired-bench-*")
	if err != nil {
		return nil, nil, err
	}
	n := &nodes{folder: folder}
	n.ctx, n.end = context.WithCancelCause(ctx)
	if err := n.start(count, basePort); err != nil {
		return nil, nil, n.stop(err)
	}
	return n, n.ctx, nil
}

func (n *nodes) start(count, basePort int) error {
	configs, err := cluster.InitLocal(n.folder, count, basePort)
	if err != nil {
		return err
	}
	if n.operator, err = cli.ReadContextFile(filepath.Join(n.folder, cluster.OperatorContextFile)); err != nil {
		return err
	}
	for _, config := range configs {
		if err := n.startAgent(config); err != nil {
			return err
		}
	}
	return nil
}

func (n *nodes) startAgent(config string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	a := &agent{process: exec.Command(program, "agent", "--config", config), config: config, log: config + ".log", ended: make(chan struct{})}
	log, err := os.Create(a.log)
	if err != nil {
		return err
	}
	defer log.Close()
	a.process.Stderr = log
	// Drop the variables that are meant for this machine's own agent.
	a.process.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "ACQUIRED_") || strings.HasPrefix(variable, "NOTIFY_SOCKET=")
	})
	if err := a.process.Start(); err != nil {
		return err
	}
	n.agents = append(n.agents, a)
	go func() {
		defer close(a.ended)
		_ = a.process.Wait() // the log says why
		if !a.killed.Load() {
			n.end(fmt.Errorf("a node exited: %s", a.exitMessage()))
		}
	}()
	return nil
}

// agentOf returns the first process of a node, whose configuration is in a folder with its id.
func (n *nodes) agentOf(id string) *agent {
	return n.agents[slices.IndexFunc(n.agents, func(a *agent) bool { return filepath.Base(filepath.Dir(a.config)) == id })]
}

func (n *nodes) kill(id string) {
	a := n.agentOf(id)
	a.killed.Store(true)
	_ = a.process.Process.Kill() // it may have exited already
	<-a.ended
}

func (n *nodes) restart(id string) error { return n.startAgent(n.agentOf(id).config) }

// exitMessage returns the agent's fatal error, or else the last line of its log.
func (a *agent) exitMessage() string {
	log, err := os.ReadFile(a.log)
	if err != nil {
		return err.Error()
	}
	text := strings.TrimSpace(string(log))
	if i := strings.LastIndex("\n"+text, "\nacquired: "); i >= 0 {
		return strings.ReplaceAll(text[i+len("acquired: "):], "\n", "; ")
	}
	return text[strings.LastIndex(text, "\n")+1:]
}

// stop shuts the nodes down and removes their files. It returns err or, if a node exited early, that cause.
func (n *nodes) stop(err error) error {
	if err != nil && n.ctx.Err() != nil {
		err = context.Cause(n.ctx)
	}
	n.end(nil)
	for _, a := range n.agents {
		// This fails harmlessly if the process has exited.
		_ = a.process.Process.Signal(syscall.SIGTERM)
	}
	for _, a := range n.agents {
		<-a.ended
	}
	return errors.Join(err, os.RemoveAll(n.folder))
}
