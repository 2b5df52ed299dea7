package worker

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
)

func TestAQueuedJobWithADirectoryAndFilesFailsFreeOfCharge(t *testing.T) {
	t.Parallel()
	task := newTask("touch", "ran")
	task.Directory, task.Results = t.TempDir(), &pb.JobFile{Name: "out"}
	err := testRunner(t, Config{}).run(t.Context(), task)
	failure, _ := errors.AsType[*work.Failure](err)
	if failure == nil || !failure.Final || !failure.NotStarted || exists(filepath.Join(task.Directory, "ran")) {
		t.Errorf("got %+v, want a final failure before the start", err)
	}
	if want := task.Directory + "/.acquired-kept-"; !strings.Contains(task.Tail, want) {
		t.Errorf("the log %q does not name %s", task.Tail, want)
	}
}

func TestLinksOfFormat9AreRemovedAndItsKeptResultsStay(t *testing.T) {
	t.Parallel()
	r, directory := testRunner(t, Config{Scratch: t.TempDir()}), t.TempDir()
	w, err := newWorkspace(r.parent(), r.home, "7.1", nil)
	if err != nil {
		t.Fatal(err)
	}
	out, input, kept := filepath.Join(directory, "out"), filepath.Join(directory, "input"), filepath.Join(directory, ".acquired-kept-1")
	err = errors.Join(
		saveJSON(filepath.Join(w.root, "links.json"), format9Links{Directory: directory, Names: []string{"out", "input"}}),
		os.Symlink(filepath.Join(w.scratch(), "out"), out),
		os.Symlink("elsewhere", input),
		os.Mkdir(kept, 0o700),
	)
	if err != nil {
		t.Fatal(err)
	}
	r.discard(w)
	if exists(out) || !exists(input) || !exists(kept) {
		t.Errorf("the worker's link exists: %t, the user's: %t, the kept results: %t; want only the last two", exists(out), exists(input), exists(kept))
	}
}
