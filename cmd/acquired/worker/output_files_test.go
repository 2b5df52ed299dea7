package worker

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/slurm/sbatch"
	pb "acquired/proto/acquired/v1"
)

func TestOutputFiles(t *testing.T) {
	t.Parallel()
	r := testRunner(t, Config{})
	type files = map[string]string
	for _, test := range []struct {
		name, variables, array string
		run                    uint32
		want                   files
	}{
		{"default", "", "", 1, files{"slurm-7.1.out": "xx"}},
		{"task", "STDERR=/dev/null", "6.1", 1, files{"slurm-6.1_3.out": "x3"}},
		{"forwarded task", "STDERR=/dev/null ARRAY=5.1 TASK=4", "", 1, files{"slurm-5.1_4.out": "x4"}},
		{"no file", "STDOUT=none", "", 1, files{}},
		{"two files", "STDOUT=logs/%j STDERR=errors", "", 1, files{"logs/7.1": "x", "errors": "x"}},
		{"first run", "STDOUT=mine STDERR=mine", "", 1, files{"mine": "xx"}},
		{"later run", "STDOUT=mine", "", 2, files{"mine": "oldxx"}},
		{"append", "STDOUT=mine OPEN_MODE=append", "", 1, files{"mine": "oldxx"}},
		{"shared by tasks", "STDOUT=mine STDERR=/dev/null", "6.1", 1, files{"mine": "oldx3"}},
		{"link", "STDOUT=link", "", 1, files{"slurm-7.1.out": "xx"}},
		{"directory", "STDOUT=.", "", 1, files{"slurm-7.1.out": "xx"}},
	} {
		task := newTask("sh", "-c", "printf x$SLURM_ARRAY_TASK_ID; printf x >&2")
		task.Directory, task.Run, task.Array, task.Task = t.TempDir(), test.run, test.array, 3
		for variable := range strings.FieldsSeq(test.variables) {
			name, value, _ := strings.Cut(variable, "=")
			task.Environment = append(task.Environment, &pb.Metadatum{Key: "ACQUIRED_" + name, Value: value})
		}
		mine, link := filepath.Join(task.Directory, "mine"), filepath.Join(task.Directory, "link")
		if err := errors.Join(os.WriteFile(mine, []byte("old"), 0o600), os.Symlink(mine, link), r.run(t.Context(), task), os.Remove(link)); err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		if test.want["mine"] == "" {
			test.want["mine"] = "old"
		}
		got := make(files)
		present, _ := survey(task.Directory)
		for name := range present {
			content, _ := os.ReadFile(filepath.Join(task.Directory, name))
			got[name] = string(content)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

func TestSlurmScriptsSeeTheClustersNumbers(t *testing.T) {
	t.Parallel()
	r := testRunner(t, Config{})
	forwarded := []*pb.Metadatum{{Key: "ACQUIRED_TASK", Value: "3"}, {Key: "ACQUIRED_ARRAY", Value: "5.1"}, {Key: "ACQUIRED_ARRAY_NUMBER", Value: "9"}}
	for name, test := range map[string]struct {
		job        *pb.TakenJob
		file, want string
	}{
		"a job":               {&pb.TakenJob{Number: 12}, "slurm-12.out", "12 "},
		"a task":              {&pb.TakenJob{Number: 12, Array: "6.1", ArrayNumber: 11, Task: 3}, "slurm-11_3.out", "12 11"},
		"a forwarded task":    {&pb.TakenJob{Number: 12, Environment: forwarded}, "slurm-9_3.out", "12 9"},
		"a task of format 10": {&pb.TakenJob{Array: "6.1", Task: 3}, "slurm-6.1_3.out", "700022 6.1"},
	} {
		task := newTask()
		proto.Merge(task.TakenJob, test.job)
		task.Script = []byte("#SBATCH -t 1")
		run := r.slurmRun(task, account{}, "")
		variables := sbatch.Variables(task.Script, run)
		if got := variables["SLURM_JOB_ID"] + " " + variables["SLURM_ARRAY_JOB_ID"]; got != test.want || run.DefaultFile() != test.file {
			t.Errorf("%s sees %q and writes %s, want %q and %s", name, got, run.DefaultFile(), test.want, test.file)
		}
	}
}

// Small numbers also occur in the logs that a real Slurm has left in a directory.
func TestTheLogOfAnotherJobWithTheSameNumberIsNotReplaced(t *testing.T) {
	t.Parallel()
	task := newTask("printf", "new")
	task.Directory, task.Run, task.Array, task.ArrayNumber, task.Task = t.TempDir(), 1, "6.1", 11, 3
	task.Environment = []*pb.Metadatum{{Key: "ACQUIRED_STDOUT", Value: "fit%A_%a"}}
	log := filepath.Join(task.Directory, "fit11_3")
	mustSucceed(t, os.WriteFile(log, []byte("old "), 0o600), testRunner(t, Config{}).run(t.Context(), task))
	if got, err := os.ReadFile(log); string(got) != "old new" {
		t.Errorf("the file has %q (%v)", got, err)
	}
}

func TestOneOutputFileKeepsTheOrderOfBothStreams(t *testing.T) {
	t.Parallel()
	r := testRunner(t, Config{})
	const lines = 200
	for _, stderr := range []string{"", "./log"} {
		task := newTask("sh", "-c", fmt.Sprintf("for i in $(seq %d); do echo out; echo err >&2; done", lines))
		task.Directory = t.TempDir()
		task.Environment = []*pb.Metadatum{{Key: "ACQUIRED_STDOUT", Value: "log"}, {Key: "ACQUIRED_STDERR", Value: stderr}}
		if err := r.run(t.Context(), task); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(task.Directory, "log"))
		if want := strings.Repeat("out\nerr\n", lines); string(got) != want || task.Output != want {
			t.Errorf("with errors to %q, the file has %.40q (%v) and the job's output %.40q, want alternating lines", stderr, got, err, task.Output)
		}
	}
}
