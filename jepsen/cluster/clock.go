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

// NewClock returns a clock, and a program for Options.Program that runs acquired on it.
func NewClock(t testing.TB) (c *Clock, program string) {
	t.Helper()
	binary, err := buildWithClock()
	if err != nil {
		t.Fatal(err)
	}
	c = &Clock{t, filepath.Join(t.TempDir(), "clock")}
	c.Set(0)
	return c, c.wrap(binary)
}

// Build is for another version of acquired, whose module is in the directory source. It returns a
// program that runs that version on the clock. It cannot be used in a parallel test.
func (c *Clock) Build(source string) (program string) {
	c.t.Helper()
	here, err := os.Getwd()
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Chdir(source)
	defer c.t.Chdir(here)
	binary, err := clockpatch.Build(c.t.TempDir(), "", 9)
	if err != nil {
		c.t.Fatal(err)
	}
	return c.wrap(binary)
}

// wrap returns a script that runs a binary from clockpatch on the clock.
func (c *Clock) wrap(binary string) string {
	c.t.Helper()
	program := filepath.Join(c.t.TempDir(), "acquired")
	if err := os.WriteFile(program, fmt.Appendf(nil, "#!/bin/sh\nexec '%s' \"$@\" 9<'%s'\n", binary, c.file), 0o700); err != nil {
		c.t.Fatal(err)
	}
	return program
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
