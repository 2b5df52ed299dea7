package cluster

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"acquired/jepsen/internal/clockpatch"
)

// Clock is the clock of a node's machine, as far as the agent can tell: it is the right
// one, and what Set added.
type Clock struct {
	t    testing.TB
	file string
}

// StartWithClock starts the agent, which must not be running, with a clock of its own.
func (n *Node) StartWithClock() *Clock {
	n.t.Helper()
	program, err := buildWithClock()
	if err != nil {
		n.t.Fatal(err)
	}
	c := &Clock{n.t, filepath.Join(n.t.TempDir(), "clock")}
	c.Set(0)
	usual := n.Program
	n.Program = program
	n.Start("sh", "-c", `exec "$@" 9<"$0"`, c.file)
	n.Program = usual
	return c
}

// NewClock returns a clock, and a program for Options.Program that runs acquired on it.
func NewClock(t testing.TB) (c *Clock, program string) {
	t.Helper()
	binary, err := buildWithClock()
	if err != nil {
		t.Fatal(err)
	}
	c = &Clock{t, filepath.Join(t.TempDir(), "clock")}
	c.Set(0)
	program = filepath.Join(filepath.Dir(c.file), "acquired")
	if err := os.WriteFile(program, fmt.Appendf(nil, "#!/bin/sh\nexec '%s' \"$@\" 9<'%s'\n", binary, c.file), 0o700); err != nil {
		t.Fatal(err)
	}
	return c, program
}

// Set makes the clock jump: it is so far ahead of the right time from now on. Other
// clocks, by which a process measures how long something takes, go on as before.
func (c *Clock) Set(ahead time.Duration) {
	c.t.Helper()
	seconds := binary.NativeEndian.AppendUint64(nil, uint64(ahead/time.Second))
	file, err := os.OpenFile(c.file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = file.WriteAt(seconds, 0)
	}
	if err == nil {
		err = file.Close()
	}
	if err != nil {
		c.t.Fatalf("set the clock: %v", err)
	}
}

// buildWithClock builds the program that reads Set's file at descriptor 9, the highest that sh can redirect.
var buildWithClock = sync.OnceValues(func() (binary string, err error) {
	if err := prepareBuild(); err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(builtIn, "with-clock-")
	if err != nil {
		return "", err
	}
	return clockpatch.Build(dir, "", 9)
})
