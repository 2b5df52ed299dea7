package released

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testbed"
	"acquired/jepsen/programtest"
)

// programAt returns the path of today's program, named acquired, with a clock that shows the given
// time now and runs on from there. Agents and the command line both use it.
func programAt(t *testing.T, now time.Time) string {
	t.Helper()
	cluster.Binary(t) // makes the test cache depend on the program's sources
	return withClock(t, buildWithClock(t, "today", "."), now)
}

// lastProgramAt is programAt for the program of the last release.
func lastProgramAt(t *testing.T, now time.Time) string {
	t.Helper()
	return releasedProgramAt(t, lastRelease(t), now)
}

// releasedProgramAt is programAt for the program of any release. Only a recording builds one before the last.
func releasedProgramAt(t *testing.T, release string, now time.Time) string {
	t.Helper()
	return withClock(t, buildWithClock(t, filepath.Base(release), sourceOf(t, release)), now)
}

// buildWithClock returns the path of a checkout's program with a movable clock, which it builds once for each name.
func buildWithClock(t *testing.T, name, checkout string) string {
	t.Helper()
	dir := buildOnce(t, name+"-clocked", func(dir string) error {
		linked, err := testbed.BuildCheckout(checkout, t.TempDir())
		if err != nil {
			return err
		}
		return programtest.Copy(linked, filepath.Join(dir, "acquired"))
	})
	return filepath.Join(dir, "acquired")
}

// withClock returns a script that runs a program of testbed.Build with its clock set to now.
func withClock(t *testing.T, clocked string, now time.Time) string {
	t.Helper()
	dir := t.TempDir()
	program, clock := filepath.Join(dir, "acquired"), filepath.Join(dir, "clock")
	// The program adds the seconds in file descriptor 99 to the time.
	offset := binary.NativeEndian.AppendUint64(nil, uint64(time.Until(now)/time.Second))
	script := fmt.Sprintf("#!/usr/bin/env bash\nexec '%s' \"$@\" 99<'%s'\n", clocked, clock)
	// A file cannot be executed while a process forked by another test has it open for writing.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := errors.Join(os.WriteFile(clock, offset, 0o600), os.WriteFile(program, []byte(script), 0o700)); err != nil {
		t.Fatal(err)
	}
	return program
}
