package worker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"acquired/client/work"
)

// Up to format 9, a job could have both a directory and files in drives. Its worker linked the inputs and "out" into
// that directory, and kept the results of unfinished runs there. This file deals with such jobs, and with what their
// workers left on the disk. It never removes the kept results, which may be the only copy.

// checkDirectory refuses such a job. It would write its results to its directory, and succeed with none stored.
func checkDirectory(t *work.Task) error {
	if t.Directory == "" || t.Results == nil && len(t.Inputs) == 0 {
		return nil
	}
	return refusal{fmt.Errorf("--chdir cannot be combined with --in or --out: submit the job again with one or the other. "+
		"If it has run before, look for its files in %s/.acquired-kept-*", t.Directory)}
}

// format9Links is the file links.json in a workspace.
type format9Links struct {
	Directory string
	Names     []string
	User      *syscall.Credential
}

// removeFormat9Links removes the links to the workspace that a killed worker has left in a job's directory. They would
// keep later jobs from creating "out" there.
func (w *workspace) removeFormat9Links() error {
	links, err := loadJSON[format9Links](filepath.Join(w.root, "links.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return asUser(links.User, func() (err error) {
		for _, name := range links.Names {
			link := filepath.Join(links.Directory, name)
			if target, _ := os.Readlink(link); target == filepath.Join(w.scratch(), name) {
				err = errors.Join(err, os.Remove(link))
			}
		}
		return err
	})
}

// resumedWithout reports whether the run resumed a job in its directory, and did not begin with this stored file. It
// may have skipped that work, so the file must stay.
func (j *journal) resumedWithout(name string) bool {
	return j.Undoable != nil && !j.Undoable[name]
}
