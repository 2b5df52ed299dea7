package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// numberedTask is a shell command as a cluster of format 11 hands it out.
func numberedTask(script string) *work.Task {
	task := newTask("sh", "-ec", script)
	task.Number = 5
	return task
}

// keptFiles returns the names of the files that a worker keeps, without the directories of their runs.
func keptFiles(r *runner) (names []string) {
	files, _ := survey(r.unstored.directory)
	for name, stamp := range files {
		if _, below, _ := strings.Cut(name, "/"); !stamp.kind.IsDir() {
			names = append(names, below)
		}
	}
	slices.Sort(names)
	return names
}

// reachableDir returns a directory that other users can pass through, unlike t.TempDir.
func reachableDir(t *testing.T) string {
	t.Helper()
	directory, err := os.MkdirTemp("", "reachable-")
	mustSucceed(t, err)
	t.Cleanup(func() { os.RemoveAll(directory) })
	mustSucceed(t, os.Chmod(directory, 0o711))
	return directory
}

func TestWhichUnstoredFilesAreKept(t *testing.T) {
	t.Parallel()
	const result = "echo 42 >result"
	asScript := func(task *work.Task) { task.Script = []byte(result) }
	for name, test := range map[string]struct {
		script        string
		change        func(*work.Task)
		kept, deleted string
	}{
		"a plain command":       {script: result, kept: "scratch/result"},
		"nothing":               {script: "mkdir empty"},
		"a failed run":          {script: result + "; exit 1", deleted: `"result"`},
		"tool files":            {script: result + "; mkdir env; touch .netrc env/pyvenv.cfg env/python", kept: "scratch/result", deleted: `".netrc", "env/python" and 1 more`},
		"a read-only directory": {script: "mkdir -p a/b; touch a/b/c; chmod 500 a/b a", kept: "scratch/a/b/c"},
		"links and pipes":       {script: result + "; ln result twin; ln -s result link; ln -s /etc etc; mkfifo pipe", kept: "scratch/result scratch/twin", deleted: `"link"`},
		"--out none":            {script: result, change: func(task *work.Task) { task.DiscardFiles = true }, deleted: `"result"`},
		"low levels":            {script: result, change: func(task *work.Task) { task.Levels = "low/low/none" }, kept: "scratch/result"},
		"a higher level":        {script: result, change: func(task *work.Task) { task.Levels = "none/moderate/none" }, deleted: `"result"`},
		"a script":              {change: asScript, kept: "scratch/result"},
		"a script of format 10": {change: func(task *work.Task) { asScript(task); task.Number = 0 }, deleted: `"result"`},
		"a task": {
			change: func(task *work.Task) { asScript(task); task.Array, task.ArrayNumber = "6.1", 4 }, kept: "scratch/result",
		},
		"a new task of an array of format 10": {
			change: func(task *work.Task) { asScript(task); task.Array = "6.1" }, deleted: `"result"`,
		},
		"a command of format 10": {
			script: result, change: func(task *work.Task) { task.Number = 0 }, kept: "scratch/result",
		},
	} {
		r, task := testRunner(t, Config{Scratch: t.TempDir(), Host: "n1"}), numberedTask(test.script)
		if test.change != nil {
			test.change(task)
		}
		if err := r.run(t.Context(), task); (err != nil) != (name == "a failed run") {
			t.Fatalf("%s: got %v, %q", name, err, task.Tail)
		}
		if got := strings.Join(keptFiles(r), " "); got != test.kept {
			t.Errorf("%s: %q is kept, want %q", name, got, test.kept)
		}
		_, deleted, _ := strings.Cut(task.Tail, "because the job has no --out: ")
		saysWhere := strings.Contains(task.Tail, "the administrator of n1 can fetch them from "+r.unstored.directory+"/7.1-")
		if saysWhere != (test.kept != "") || !strings.HasPrefix(deleted, test.deleted) || (deleted == "") != (test.deleted == "") {
			t.Errorf("%s: the log is %q, want it to name the kept files, and %s as deleted", name, task.Tail, test.deleted)
		}
	}
}

func TestFilesBesideTheResultsAreKeptUnlessAnInputIsConfidential(t *testing.T) {
	t.Parallel()
	for levels, want := range map[string][]string{"low/none/none": {"scratch/unpacked"}, "high/none/none": nil, "": nil} {
		r, task := testRunner(t, Config{Scratch: t.TempDir()}), numberedTask("touch unpacked out/total linked; ln -s ../linked out")
		task.Results, task.Inputs = &pb.JobFile{Name: "out"}, []*pb.JobFile{{Levels: levels}}
		if j := runAndCollect(t, r, task); j.Files != 4 || !slices.Equal(keptFiles(r), want) {
			t.Errorf("with an input of %q, %d files are stored and %q kept; want two with the logs, and %q", levels, j.Files, keptFiles(r), want)
		}
	}
}

func TestFilesBehindALinkAreNotTakenAway(t *testing.T) {
	t.Parallel()
	study := t.TempDir()
	mustSucceed(t, os.WriteFile(filepath.Join(study, "thesis"), nil, 0o644))
	for _, script := range []string{`ln -s "$0" study`, `cd /; rmdir $ACQUIRED_SCRATCH; ln -s "$0" $ACQUIRED_SCRATCH`} {
		r, task := testRunner(t, Config{Scratch: t.TempDir()}), numberedTask(script)
		task.Command = append(task.Command, study)
		mustSucceed(t, r.run(t.Context(), task))
		if !exists(filepath.Join(study, "thesis")) || len(keptFiles(r)) > 0 {
			t.Fatalf("%s: the worker has taken %q", script, keptFiles(r))
		}
	}
}

func TestUnstoredFilesOfATemporaryUser(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("requires root")
	}
	r := testRunner(t, Config{Scratch: reachableDir(t), UIDRange: "243000-243000"})
	foreign := filepath.Join(r.scratch, "foreign")
	mustSucceed(t, os.WriteFile(foreign, nil, 0o600), os.Chmod(foreign, 0o666))
	task := numberedTask(`echo 1 >model; cp model ~/; cp model $TMPDIR/; mkdir ~/.cache; cp model ~/.cache/; chmod -R a+rX . ~; ln "$0" linked`)
	task.Command = append(task.Command, foreign)
	mustSucceed(t, r.run(t.Context(), task))
	if diff := cmp.Diff([]string{"home/model", "scratch/model"}, keptFiles(r)); diff != "" || !strings.Contains(task.Tail, `"model", "~/model"`) {
		t.Errorf("the log is %q; kept files (-want +got):\n%s", task.Tail, diff)
	}

	// The next job has the same user id.
	kept, _ := filepath.Glob(filepath.Join(r.unstored.directory, "*", "scratch", "model"))
	next := numberedTask(`cat "$0"`)
	next.Command = append(next.Command, kept...)
	if err := r.run(t.Context(), next); err == nil || !strings.Contains(next.Tail, "denied") {
		t.Errorf("another job reads %q: got %v, %q", kept, err, next.Tail)
	}

	failed := numberedTask("touch ~/half; exit 1")
	if err := r.run(t.Context(), failed); err == nil || !strings.Contains(failed.Tail, `deleted with the scratch directory, because the job has no --out: "~/half"`) {
		t.Errorf("a failed run: got %v, %q", err, failed.Tail)
	}
}

func TestResultsInHomeAreStoredAndNotKept(t *testing.T) {
	t.Parallel()
	w, err := newWorkspace(t.TempDir(), home{}, "7.1", nil)
	mustSucceed(t, err)
	task := newTask()
	task.Results = &pb.JobFile{Name: "out"}
	mustSucceed(t, os.MkdirAll(w.userHome()+"/results", 0o700), os.Symlink("../home/results", w.results(task)),
		os.WriteFile(w.userHome()+"/results/table", nil, 0o600), os.WriteFile(w.userHome()+"/other", nil, 0o600))
	if files := w.findHomeStrays(task).files; len(files) != 1 || files["other"].inode == 0 {
		t.Errorf("the strays are %v, want only the file outside out/", files)
	}
}

func TestNothingIsKeptInADirectoryThatOthersControl(t *testing.T) {
	t.Parallel()
	for name, create := range map[string]func(at, other string) error{
		"a link":         func(at, other string) error { return os.Symlink(other, at) },
		"open to others": func(at, other string) error { return errors.Join(os.Rename(other, at), os.Chmod(at, 0o755)) },
	} {
		r, other := testRunner(t, Config{Scratch: t.TempDir()}), t.TempDir()
		old := time.Now().Add(-2 * unstoredFor)
		mustSucceed(t, os.Chmod(other, 0o700), os.Mkdir(other+"/old", 0o700), os.Chtimes(other+"/old", old, old), create(r.unstored.directory, other))
		task := numberedTask("touch result")
		mustSucceed(t, r.run(t.Context(), task))
		r.unstored.trim("")
		entries, _ := os.ReadDir(r.unstored.directory)
		if len(entries) != 1 || entries[0].Name() != "old" || !strings.Contains(task.Tail, `could not keep them: "result"`) {
			t.Errorf("%s: it has %v, and the log is %q", name, entries, task.Tail)
		}
	}
}

func TestAFileThatExceedsTheShareDisplacesNothing(t *testing.T) {
	t.Parallel()
	r := testRunner(t, Config{Scratch: t.TempDir()})
	r.unstored.diskBytes = func() uint64 { return unstoredShare << 20 }
	task := numberedTask("head -c 2000000 /dev/urandom >large; touch small")
	mustSucceed(t, r.run(t.Context(), numberedTask("touch earlier")), r.run(t.Context(), task))
	if got := keptFiles(r); !slices.Equal(got, []string{"scratch/earlier", "scratch/small"}) || !strings.Contains(task.Tail, `no --out: "large"`) {
		t.Errorf("%q is kept, and the log is %q", got, task.Tail)
	}
}

// testUnstored returns a worker's view of the kept runs in a directory, with room for so many runs of addRun.
func testUnstored(t *testing.T, parent string, runs uint64) *unstoredRuns {
	t.Helper()
	u, err := newUnstoredRuns(parent, slog.Default())
	mustSucceed(t, err)
	u.diskBytes = func() uint64 { return runs * bytesOfRun * unstoredShare }
	return u
}

// bytesOfRun is what a directory with one small file counts.
const bytesOfRun = 2 * minFileBytes

func addRun(t *testing.T, u *unstoredRuns, name string) {
	from := filepath.Join(filepath.Dir(u.directory), name)
	err := errors.Join(os.Mkdir(from, 0o700), os.WriteFile(from+"/result", nil, 0o600))
	if err == nil {
		_, err = u.add(from, name)
	}
	if err != nil {
		t.Error(err)
	}
}

func wantRuns(t *testing.T, u *unstoredRuns, want ...string) {
	t.Helper()
	entries, _ := os.ReadDir(u.directory)
	var got []string
	for _, entry := range entries {
		got = append(got, entry.Name())
	}
	if !slices.Equal(got, want) {
		t.Errorf("the runs %q are kept, want %q", got, want)
	}
}

func TestWorkersShareTheRoomForUnstoredFiles(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		workers := []*unstoredRuns{testUnstored(t, parent, 3), testUnstored(t, parent, 3)}
		for i, name := range []string{"e", "d", "c", "b", "a"} {
			addRun(t, workers[i%2], name)
			time.Sleep(time.Second)
		}
		wantRuns(t, workers[0], "a", "b", "c")

		workers[1].release(4 * bytesOfRun) // that would not make enough room
		wantRuns(t, workers[0], "a", "b", "c")
		workers[1].release(bytesOfRun + 1)
		wantRuns(t, workers[0], "a")

		var adding sync.WaitGroup
		for i, u := range workers {
			adding.Go(func() { addRun(t, u, fmt.Sprint("new", i)) })
		}
		adding.Wait()
		wantRuns(t, workers[0], "a", "new0", "new1")
	})
}

func TestUnstoredFilesExpireOnAnIdleWorker(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		stopped := testUnstored(t, parent, 10)
		addRun(t, stopped, "first")
		time.Sleep(unstoredFor / 2)
		addRun(t, stopped, "second")
		time.Sleep(unstoredFor/2 + time.Minute)

		restarted := testUnstored(t, parent, 10)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go restarted.expireUntilDone(ctx)
		synctest.Wait()
		wantRuns(t, restarted, "second")
		time.Sleep(unstoredFor/2 - 2*time.Minute)
		wantRuns(t, restarted, "second")
		time.Sleep(expireEvery + time.Minute)
		wantRuns(t, restarted)
	})
}
