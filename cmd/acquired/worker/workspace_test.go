package worker

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/client/work"
	"acquired/cmd/acquired/worker/supervisor"
	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
)

func TestScriptRunsInItsOwnScratchDirectory(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	task := newTask("name.sh", "one")
	task.Script = []byte("#!/bin/sh -e\ntest -z \"$(ls)\"; test \"$PWD\" = \"$ACQUIRED_SCRATCH\"; mkdir -p a/b; chmod 500 a; echo $1 $ACQUIRED_TASK")
	task.Array, task.Task = "6.1", 0
	if err := testRunner(t, Config{Scratch: parent}).run(t.Context(), task); err != nil || task.Output != "one 0\n" {
		t.Errorf("got %v, %q, %q", err, task.Output, task.Tail)
	}
	if left, _ := os.ReadDir(parent); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
	err := testRunner(t, Config{}, "true").run(t.Context(), task)
	if failure, ok := errors.AsType[*work.Failure](err); !ok || !failure.Final || !strings.Contains(task.Tail, "fixed command") {
		t.Errorf("a worker with a fixed command: got %v, %q", err, task.Tail)
	}
}

func TestMemoryLimit(t *testing.T) {
	t.Parallel()
	r := testRunner(t, Config{})
	var err error
	if r.cgroups, err = supervisor.FindCgroups(); err != nil {
		t.Skip("no cgroups: ", err)
	}
	for limit, wantKilled := range map[uint64]bool{16: true, 256: false} {
		task := newTask("dd", "if=/dev/zero", "of=/dev/null", "bs=64M", "count=1")
		task.Size = &pb.JobSize{CoreThousandths: 1000, MemoryMib: limit}
		if err := r.run(t.Context(), task); (err != nil) != wantKilled || strings.Contains(task.Tail, "out of memory") != wantKilled {
			t.Errorf("64 MiB under a limit of %d: got %v, %q", limit, err, task.Tail)
		}
	}
}

func TestARunFailsIfAnyProcessIsKilledForMemory(t *testing.T) {
	t.Parallel()
	r := testRunner(t, Config{})
	var err error
	if r.cgroups, err = supervisor.FindCgroups(); err != nil {
		t.Skip("no cgroups: ", err)
	}
	const large = "dd if=/dev/zero of=/dev/null bs=64M count=1"
	// A limit that the worker has not set stands for a machine that runs out.
	const shrink = `cd "$0/acquired-job-$PPID"; for f in memory.max memory.limit_in_bytes memory.memsw.limit_in_bytes; do test -e $f && echo 16M >$f; done; ` +
		`test -e memory.swap.max && echo 0 >memory.swap.max; `
	killed := &work.Failure{Status: statusKilled}
	for _, test := range []struct {
		script, says string
		limit        uint64
		want         *work.Failure
	}{
		{large + "; echo done", "its limit of 16 MiB", 16, killed},
		{large + " & wait", "its limit of 16 MiB", 16, killed},
		{large + " | cat; exit 75", "its limit of 16 MiB", 16, killed},
		{"sleep 600 & kill -KILL $!; wait", "", 16, nil},
		{shrink + large + "; echo done", "the worker had too little", 0, killed},
		{"true", "", 0, nil}, // in the same cgroup
	} {
		task := newTask("sh", "-c", test.script, r.cgroups.Memory)
		task.Size = &pb.JobSize{CoreThousandths: 1000, MemoryMib: test.limit}
		err := r.run(t.Context(), task)
		got, _ := errors.AsType[*work.Failure](err)
		if (err == nil) != (test.want == nil) || !cmp.Equal(got, test.want) || !strings.Contains(task.Tail, test.says) {
			t.Errorf("%s: got %v, %q; want %v with %q", test.script, err, task.Tail, test.want, test.says)
		}
	}
}

func TestJobRunsInItsImage(t *testing.T) {
	var config Config
	if os.Geteuid() == 0 {
		config.User = "nobody"
	}
	r := testRunner(t, config)
	programtest.Need(t, "apptainer")
	image, err := os.MkdirTemp("", "image-") // other users cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(image)
	libraries, err := exec.Command("ldd", "/bin/sh").Output()
	if err != nil {
		t.Fatal(err)
	}
	build := exec.Command("sh", append([]string{"-ec", `chmod 755 .; mkdir -p dev proc sys etc tmp var/tmp; echo inside >mark; cp --parents -L "$@" .`, "-", "/bin/sh"},
		regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1)...)...)
	build.Dir = image
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	t.Setenv("TMPDIR", os.TempDir()+"/.") // a value that the container must not inherit
	task := newTask("name.sh")
	// The container has only a shell. Its /tmp takes more than the 64 MiB of Apptainer's own.
	task.Image, task.Script = image, []byte(`set -e; test "$TMPDIR" = /tmp; printf %70000000s "" >/tmp/large; : >/var/tmp/small; `+
		"read mark </mark; test ! -e /usr/bin; echo $mark $ACQUIRED_JOB >file; read line <file; echo $line")
	runners := []*runner{r}
	if os.Geteuid() == 0 {
		runners = append(runners, testRunner(t, Config{UIDRange: "242000-242009"}))
	}
	for _, r := range runners {
		if err := r.run(t.Context(), task); err != nil || task.Output != "inside 7.1\n" {
			t.Errorf("got %v, %q, %q", err, task.Output, task.Tail)
		}
	}
}
