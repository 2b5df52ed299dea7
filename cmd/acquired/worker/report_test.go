package worker

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/client/work"
	"acquired/cmd/acquired/worker/supervisor"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/advice"
)

// A cluster of format 8 gets no report, so its readers must find the same losses in the log.
func TestTheLogAndTheReportHaveTheSameLosses(t *testing.T) {
	t.Parallel()
	r := testRunner(t, Config{Scratch: t.TempDir()})
	for _, test := range []struct {
		script, phrase string
		change         func(*work.Task)
	}{
		{script: "touch out/a 'out/not stored' \"$(printf 'out/renamed\\a')\"; echo cache not stored >&2"},
		{script: "touch 'not stored'"},
		{script: "touch out/a; ln -s /etc/hostname out/link", phrase: "not stored"},
		{script: "touch out/a; mkdir out/empty"},
		{script: "touch out/a model.pt", phrase: "not stored, but"},
		{script: "touch out/a .netrc", phrase: "deleted with the scratch directory"},
		{script: "rmdir out; touch out", phrase: "results are incomplete"},
		{script: "for n in 1 2 3 4; do ln -s /etc/hostname out/$n; done", phrase: "left out"},
		{script: "touch table", phrase: "nothing outside out/ is stored", change: func(task *work.Task) { task.Inputs = []*pb.JobFile{{Path: "/drive/in"}} }},
	} {
		task := newTask("sh", "-c", test.script)
		task.Results = &pb.JobFile{Name: "out"}
		if test.change != nil {
			test.change(task)
		}
		j := runAndCollect(t, r, task)
		losses := j.Report.Losses
		hasPhrase := slices.ContainsFunc(losses, func(note string) bool { return strings.Contains(note, test.phrase) })
		if hasPhrase != (test.phrase != "") || test.phrase == "" && len(losses) > 0 {
			t.Errorf("%s: the report has %q, want a note with %q, or none if that is empty", test.script, losses, test.phrase)
		}
		if diff := cmp.Diff(losses, advice.JobLosses(&pb.JobDescription{Tail: j.Tail})); diff != "" {
			t.Errorf("%s (-report +log):\n%s", test.script, diff)
		}
	}
}

// runAndCollect returns the journal as a restarted worker would find it.
func runAndCollect(t *testing.T, r *runner, task *work.Task) *journal {
	t.Helper()
	w, err := newWorkspace(t.TempDir(), r.home, task.Id, nil)
	if err == nil {
		err = os.MkdirAll(filepath.Join(w.scratch(), "out"), 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	j, err := r.runPrepared(t.Context(), task, w, account{}, nil)
	if err == nil {
		err = w.collect(task, j)
	}
	if err == nil {
		j, err = loadJSON[*journal](w.journal())
	}
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestAJobReportsWhatItUsed(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("memory is measured only on Linux")
	}
	for _, name := range []string{"without cgroups", "with cgroups"} {
		t.Run(name, func(t *testing.T) {
			r := testRunner(t, Config{})
			if name == "with cgroups" {
				var err error
				if r.cgroups, err = supervisor.FindCgroups(); err != nil {
					t.Skip("no cgroups: ", err)
				}
			}
			measure := func(script string) *pb.RunReport {
				task := newTask("sh", "-ec", script, t.TempDir())
				task.Size = &pb.JobSize{CoreThousandths: 1000, MemoryMib: 1024}
				if err := r.run(t.Context(), task); err != nil || task.Output+task.Tail != "" {
					t.Fatalf("got %v, %q, %q; want a silent success", err, task.Output, task.Tail)
				}
				return task.Report
			}
			// Neither the page cache nor a process that came before counts.
			large := measure(`dd if=/dev/zero of="$0/file" bs=50M count=2 2>/dev/null; dd if=/dev/zero of=/dev/null bs=200M count=1 2>/dev/null`)
			if mib := large.PeakMemoryBytes >> 20; mib < 200 || mib > 220 || large.CpuMicroseconds == 0 || large.ElapsedMicroseconds == 0 {
				t.Errorf("got %v, want 200 to 220 MiB, and both times", large)
			}
			// The next job has the same supervisor, whose own memory must not count either.
			if small := measure("true"); small.PeakMemoryBytes > 4<<20 || small.CpuMicroseconds >= large.CpuMicroseconds {
				t.Errorf("a job that does nothing has %v, after %v", small, large)
			}
		})
	}
}
