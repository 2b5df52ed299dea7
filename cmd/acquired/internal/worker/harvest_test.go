package worker

import (
	"os"
	"path/filepath"
	"testing"

	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
)

// A restored backup starts a job at run 1 again, but its script still finds the checkpoints of the lost runs.
func TestFirstRunAfterARestoreKeepsRescuedResults(t *testing.T) {
	directory := t.TempDir()
	shared := &sharedDirectory{
		output: filepath.Join(directory, "out"),
		resume: resumeDirectory(filepath.Join(directory, resumePrefix+"1")),
	}
	rescued := filepath.Join(string(shared.resume), rescuedPrefix+"1")
	if err := os.MkdirAll(rescued, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(rescued, "result"), []byte("done"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := shared.beginRun(&work.Task{TakenJob: &pb.TakenJob{Run: 1}}); err != nil {
		t.Fatal(err)
	}
	runs, err := shared.resume.rescuedRuns()
	if err != nil || len(runs) != 1 || len(runs[0].files) != 1 {
		t.Errorf("got %v, %v; want one run with one file", runs, err)
	}
}
