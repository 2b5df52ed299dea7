package worker

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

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
