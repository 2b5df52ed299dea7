package worker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestLevelsDecideWhetherStraysAreStored(t *testing.T) {
	t.Parallel()
	const stored, higher, unknown = "counted as results, because the job left", "has higher security levels", "did not report"
	for _, test := range []struct{ inputs, folder, want string }{
		{"", "", stored},
		{"low/low/low", "high/low/low", stored},
		{"none/none/none low/high/low", "high/low/low", higher},
		{"?", "high/high/high", unknown},
		{"none/none/none", "", unknown},
	} {
		task := newTask()
		task.Results = &pb.JobFile{Name: "out", Levels: test.folder}
		for levels := range strings.FieldsSeq(test.inputs) {
			task.Inputs = append(task.Inputs, &pb.JobFile{Levels: strings.Trim(levels, "?")})
		}
		w, err := newWorkspace(t.TempDir(), home{}, task.Id, nil)
		if err == nil {
			err = os.WriteFile(filepath.Join(w.scratch(), "table"), nil, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		kept, losses, err := findStrays(w.scratch(), nil).settle(task, nil)
		notes := append(kept, losses...)
		isStored := exists(filepath.Join(w.results(task), "table"))
		if err != nil || isStored != (test.want == stored) || !strings.Contains(strings.Join(notes, " "), test.want) {
			t.Errorf("%+v: stored: %t, with %q and %v", test, isStored, notes, err)
		}
	}
}

func TestToolFiles(t *testing.T) {
	t.Parallel()
	for want, names := range map[bool]string{
		true:  ".cache/pip/x a/.mypy_cache/x .venv/bin/x .env .env.local .netrc .pgpass .s3cfg .cdsapirc .vault-token .urs_cookies home/.ssh/id .config/rclone/x",
		false: ".hydra/config.yaml .RData a.zarr/.zarray .checkpoints/1 .nextflow.log cache/x src/tokens.txt",
	} {
		for name := range strings.FieldsSeq(names) {
			if got := new(strays).isToolFile(name); got != want {
				t.Errorf("isToolFile(%q) = %t, want %t", name, got, want)
			}
		}
	}
}
