package worker

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestWhichWorkspacesAreSwept(t *testing.T) {
	t.Parallel()
	state, otherState := filepath.Join(t.TempDir(), "state"), t.TempDir()
	for name, test := range map[string]struct {
		from              home
		alive, hasResults bool
		stays, isResumed  bool
	}{
		"of a dead worker":                  {from: home{Host: "n1", State: state}},
		"of another dead worker":            {from: home{Host: "n1", State: otherState}},
		"of a live worker":                  {from: home{Host: "n1", State: ""}, alive: true, stays: true},
		"of another name on this machine":   {from: home{Host: "n2", Machine: "m1"}, hasResults: true, stays: true, isResumed: true},
		"of another machine":                {from: home{Host: "n2", State: state}, stays: true},
		"with results":                      {from: home{Host: "n1", State: state}, hasResults: true, stays: true, isResumed: true},
		"with results of a worker of old":   {from: home{Host: "n1", State: otherState + "/gone"}, hasResults: true, stays: true, isResumed: true},
		"with results of one that restarts": {from: home{Host: "n1", State: otherState}, hasResults: true, stays: true},
	} {
		r, err := newRunner(Config{Scratch: t.TempDir(), Host: "n1", State: state})
		if err != nil {
			t.Fatal(err)
		}
		r.home.Machine = "m1"
		w, err := newWorkspace(r.parent(), test.from, "7.1", nil)
		if err == nil && test.hasResults {
			err = saveJSON(w.journal(), journal{Ended: time.Now()})
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(w.root, time.Now(), time.Now()); err != nil { // jepsen/ondate does not move the kernel's clock
			t.Fatal(err)
		}
		if !test.alive {
			// Closing would not do: a process that another test is starting may share the descriptor.
			if err := syscall.Flock(int(w.lock.Fd()), syscall.LOCK_UN); err != nil {
				t.Fatal(err)
			}
		}
		if left := r.sweep(); exists(w.root) != test.stays || (len(left) == 1) != test.isResumed {
			t.Errorf("a workspace %s: it stays: %v, and %d are resumed; want %v and %v", name, exists(w.root), len(left), test.stays, test.isResumed)
		}
		w.lock.Close()
	}
}

// TestCollectingGoesOnAfterAKill starts where a worker was killed that held a file, or a directory that a job
// had swapped in for one.
func TestCollectingGoesOnAfterAKill(t *testing.T) {
	t.Parallel()
	for held, want := range map[string][]string{"held": {"7.1.err", "7.1.out", "a", "b"}, "held/file": {"7.1.err", "7.1.out", "b"}} {
		task := newTask()
		task.Results = &pb.JobFile{Name: "out"}
		w, err := newWorkspace(t.TempDir(), home{}, task.Id, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{held, stdoutName, stderrName, "job/scratch/out/b"} {
			name = filepath.Join(w.root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		j := &journal{}
		if err := errors.Join(os.Symlink("a", filepath.Join(w.root, heldRecord)), w.collect(task, j)); err != nil {
			t.Fatal(err)
		}
		if got, err := w.collectedFiles(); err != nil || !slices.Equal(got, want) || j.Files != len(want) || exists(w.job()) {
			t.Errorf("with %s: got %q, %v and %d files; want %q", held, got, err, j.Files, want)
		}
	}
}

// TestSweepRemovesScratchFilesOnceCollected starts where a worker was killed just after it saved a journal.
func TestSweepRemovesScratchFilesOnceCollected(t *testing.T) {
	t.Parallel()
	for _, isCollected := range []bool{false, true} {
		r, err := newRunner(Config{Scratch: t.TempDir(), Host: "n1"})
		if err != nil {
			t.Fatal(err)
		}
		w, err := newWorkspace(r.parent(), r.home, "7.1", nil)
		if err != nil {
			t.Fatal(err)
		}
		input := filepath.Join(w.scratch(), "input")
		result := filepath.Join(w.collected(), "result")
		err = errors.Join(
			os.WriteFile(input, nil, 0o600),
			os.Mkdir(w.collected(), 0o700),
			os.WriteFile(result, nil, 0o600),
			saveJSON(w.journal(), journal{Ended: time.Now(), Collected: isCollected}),
			syscall.Flock(int(w.lock.Fd()), syscall.LOCK_UN),
			w.lock.Close(),
		)
		if err != nil {
			t.Fatal(err)
		}
		if left := r.sweep(); len(left) != 1 || !exists(result) {
			t.Errorf("collected=%v: the results were not kept", isCollected)
		}
		if isRemoved := !exists(w.job()); isRemoved != isCollected {
			t.Errorf("collected=%v: the job's directory was removed: %v", isCollected, isRemoved)
		}
	}
}
