package centre_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"acquired/jepsen/internal/centre"
)

// dataSet is a generated centre in a directory. No run changes it.
type dataSet struct {
	centre.Centre
	// Job is the last single job of the busy project, and Array its largest array.
	Job, Array int
	dir        string
}

func (d dataSet) backupFile() string { return filepath.Join(d.dir, "backup.tar") }

// loadOrGenerate generates the centre, unless the directory has one.
func loadOrGenerate(t *testing.T, dir string, c centre.Centre) dataSet {
	d := dataSet{Centre: c, dir: dir}
	description := filepath.Join(dir, "centre.json")
	encoded, err := os.ReadFile(description)
	if err == nil {
		check(t, json.Unmarshal(encoded, &d))
		return d
	}
	defer debug.SetGCPercent(debug.SetGCPercent(1000))
	check(t, os.MkdirAll(dir, 0o700))
	check(t, c.WriteBackup(d.backupFile(), func(month time.Time) {
		t.Logf("generating %d jobs: %s", c.Jobs, month.Format("January 2006"))
	}))
	d.findExampleJobs()
	encoded, err = json.Marshal(d)
	check(t, err)
	check(t, os.WriteFile(description, encoded, 0o600))
	return d
}

func (d *dataSet) findExampleJobs() {
	highestTask := 0
	for _, jobs := range d.JobsByDay() {
		for _, job := range jobs {
			switch {
			case job.Project != centre.Busy:
			case job.Array == 0:
				d.Job = job.ID
			case job.Task >= highestTask:
				d.Array, highestTask = job.Array, job.Task
			}
		}
	}
}

// copyCluster copies the directory of a stopped cluster. Pebble never changes a table, so those are linked.
func copyCluster(t *testing.T, from, to string) {
	check(t, fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		source, target := filepath.Join(from, name), filepath.Join(to, name)
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return os.MkdirAll(target, 0o700)
		case filepath.Ext(name) == ".sst":
			return os.Link(source, target)
		}
		content, err := os.ReadFile(source)
		if err != nil {
			return err
		}
		return os.WriteFile(target, content, 0o600)
	}))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
