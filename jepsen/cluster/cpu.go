package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// CPUTime returns the CPU time that a process has used on Linux, or 0 if it has exited. /proc only has steps of 10 ms.
func CPUTime(pid int) time.Duration {
	clock := int32(^pid<<3 | 2) // what clock_getcpuclockid(3) returns
	var used unix.Timespec
	_ = unix.ClockGettime(clock, &used)
	return time.Duration(used.Nano())
}

// CPUTime returns the CPU time that the agent has used.
func (n *Node) CPUTime() time.Duration { return CPUTime(n.PID()) }

// WaitIdle waits for the work that follows a start or many writes, which a benchmark must not count.
// After a start, the node verifies its whole state, which can take minutes.
func (n *Node) WaitIdle() {
	const interval = 500 * time.Millisecond
	for {
		before := n.CPUTime()
		time.Sleep(interval)
		if n.CPUTime()-before < interval/50 {
			return
		}
	}
}

// ProfileTime is the length of a CPU profile.
const ProfileTime = 5 * time.Second

var punctuation = regexp.MustCompile(`\W+`)

// StartProfile profiles the node that an operator calls. The result waits for the profile, and saves it in dir.
func StartProfile(t testing.TB, operator *client.Client, dir, name string) (save func()) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("profile of %s: %v", name, err)
		}
	}
	stream, err := operator.Cluster.Debug(t.Context(), &pb.DebugRequest{ProfileSeconds: uint32(ProfileTime.Seconds())})
	check(err)
	files := make(map[string][]byte)
	for files["heap.pprof"] == nil { // the last file before the profile starts
		part, err := stream.Recv()
		check(err)
		files[part.File] = part.Data
	}
	return func() {
		for {
			part, err := stream.Recv()
			if errors.Is(err, io.EOF) {
				break
			}
			check(err)
			files[part.File] = append(files[part.File], part.Data...)
		}
		file := fmt.Sprintf("%.200s.pprof", strings.Trim(punctuation.ReplaceAllString(name, "-"), "-"))
		check(os.MkdirAll(dir, 0o755))
		check(os.WriteFile(filepath.Join(dir, file), files["processor.pprof"], 0o644))
	}
}
