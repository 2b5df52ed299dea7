package worker

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"acquired/client/work"
)

// An interrupted run cannot store its results, so they are copied to the job's resume directory. If restore does
// not put them back, the next run that finishes adds them to its own: the script may have checkpoints elsewhere.

// rescuedPrefix, the number of an interrupted run, its token and its job name its results.
const rescuedPrefix = "interrupted-run-"

// rescue copies the results that were not collected to the resume directory, if the job has one.
func (w *workspace) rescue() error {
	l, err := loadJSON[links](w.links())
	if err != nil || l.Output == "" { // unlink reports the error
		return nil
	}
	results := filepath.Join(w.scratch(), filepath.Base(l.Output))
	isCollected := exists(w.collected()) // such results are safe only once they are stored
	if l.Resume == "" {                  // another job may have the user id by now, so the workspace stays closed
		if !isCollected && !w.mayHaveResults(l) {
			w.releaseMark()
		}
		return nil
	}
	if err := os.Chmod(w.root, 0o711); err != nil { // as during the run
		return err
	}
	return asUser(l.User, func() error {
		var checkpoints []string
		if hasEntries(results) {
			checkpoints = l.checkpoints()
		}
		if err := l.copyToResume(results, "", checkpoints); err != nil || isCollected || l.Mark.Path == "" || l.Mark.holder() != l.Mark.Run {
			return err
		}
		if l.Resume.hasResults(l.User, l.Output) {
			l.Mark.passTo(l.Resume.name())
			return nil
		}
		return os.Remove(l.Mark.Path)
	})
}

// mayHaveResults looks into both places of "out", without following the user's links as root.
func (w *workspace) mayHaveResults(l links) (found bool) {
	err := asUser(l.User, func() error {
		found = isRealOutput(l.Output) && hasEntries(l.Output)
		return nil
	})
	if err != nil || found {
		return true
	}
	job, err := os.OpenRoot(w.job())
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer job.Close()
	results, err := job.OpenFile(filepath.Join("scratch", filepath.Base(l.Output)), os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer results.Close()
	_, err = results.Readdirnames(1)
	return err != io.EOF
}

// hasEntries reports whether a directory may have any.
func hasEntries(directory string) bool {
	entries, err := os.ReadDir(directory)
	return len(entries) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist)
}

// hasResults reports whether the directory has unstored results, or a record of results in a real "out".
func (d resumeDirectory) hasResults(user *syscall.Credential, output string) bool {
	rescued, _ := fs.Glob(os.DirFS(string(d)), rescuedPrefix+"*") // the pattern is valid
	return len(slices.DeleteFunc(rescued, isOfFailedRun)) > 0 || d.hasResultsIn(user, output)
}

// copyToResume returns an error if the next run will not find all results.
func (l links) copyToResume(results, suffix string, checkpoints []string) error {
	run := fmt.Sprint(l.Run, "-", l.Mark.Run)
	target := filepath.Join(string(l.Resume), rescuedPrefix+run+suffix)
	if info, err := os.Lstat(results); err != nil || !info.IsDir() || exists(target) {
		return nil
	}
	files, unread := survey(results)
	files.take(isSpecial)
	if len(files) == 0 {
		return unread
	}
	if !fitInto(spareBytes(l.Directory), files) {
		return fmt.Errorf("%s has no room for them", l.Directory)
	}
	if err := l.Resume.create(l.User); err != nil {
		return err
	}
	// The next run may have begun on another worker, and must not find half a copy.
	unfinished := filepath.Join(string(l.Resume), "copying-"+run)
	_ = removeTree(unfinished) // of a worker that was killed
	err := errors.Join(copyFiles(results, unfinished, files), saveCheckpoints(unfinished, checkpoints))
	if isDiskFault(err) {
		return errors.Join(err, removeTree(unfinished))
	}
	if err := errors.Join(unread, err, os.Rename(unfinished, target)); err != nil {
		return err
	}
	l.removeRestored()
	return nil
}

// removeRestored removes the copies that the run began with. Call it once its own results are safe.
func (l links) removeRestored() {
	for _, directory := range l.Restored {
		_ = removeCopy(directory) // a later run drops repeated files
		l.Resume.removeIfEmpty()
	}
}

// removeCopy renames a copy first, so that no run finds half of it.
func removeCopy(directory string) error {
	removed := filepath.Join(filepath.Dir(directory), "removing-"+filepath.Base(directory))
	if err := os.Rename(directory, removed); err != nil {
		return err
	}
	return removeTree(removed)
}

// noteOtherJobs names the rescued results of other jobs: a script that is submitted again finds their
// checkpoints too. Tasks skip this, because each would list a directory that grows with the array.
func (s *sharedDirectory) noteOtherJobs(t *work.Task) {
	if t.Array != "" {
		return
	}
	names, _ := fs.Glob(os.DirFS(t.Directory), resumePrefix+"*/"+rescuedPrefix+"*") // the pattern is valid
	others := make(fileSet)
	for _, name := range names {
		if filepath.Dir(name) != s.resume.name() {
			others[filepath.Dir(name)] = fileStamp{}
		}
	}
	s.notes = append(s.notes, others.notes(`this run began without the results of other jobs, which "job retry" continues`, "")...)
}

// rescuedRun has the results of an interrupted run.
type rescuedRun struct {
	number uint32
	// token orders the runs of several jobs. Workers of earlier releases left it out.
	token     uint64
	directory string
	files     fileSet
}

// rescuedRuns returns the newest run first.
func (d resumeDirectory) rescuedRuns() (runs []rescuedRun, err error) {
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		run := rescuedRun{directory: filepath.Join(string(d), entry.Name())}
		if parsed, _ := fmt.Sscanf(entry.Name(), rescuedPrefix+"%d-%d", &run.number, &run.token); parsed == 0 || !entry.IsDir() {
			continue
		}
		if run.files, err = survey(run.directory); err != nil {
			return nil, err
		}
		run.files.take(isSpecial)
		delete(run.files, checkpointList)
		runs = append(runs, run)
	}
	slices.SortFunc(runs, func(a, b rescuedRun) int {
		return cmp.Or(cmp.Compare(b.token, a.token), cmp.Compare(b.number, a.number))
	})
	return runs, nil
}

// dropRepeated forgets each file that is the beginning, or all, of the result with its name.
func (r rescuedRun) dropRepeated(results string) {
	r.files.take(func(name string, stamp fileStamp) bool {
		if !stamp.kind.IsRegular() {
			return exists(filepath.Join(results, name))
		}
		later := hashPrefix(filepath.Join(results, name), stamp.size)
		return later != nil && bytes.Equal(later, hashPrefix(filepath.Join(r.directory, name), stamp.size))
	})
}

// hashPrefix returns nil unless it can read that many bytes of the file.
func hashPrefix(name string, size int64) []byte {
	file, err := openRegular(name, os.O_RDONLY, 0)
	if err != nil {
		return nil
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.CopyN(hash, file, size); err != nil {
		return nil
	}
	return hash.Sum(nil)
}

// addTo adds the files to the results of the present run, and returns them by their new names. A file whose
// name is taken goes to a subdirectory: it may be the first part of something that the script appends to.
func (r rescuedRun) addTo(results, staging string) (fileSet, error) {
	r.dropRepeated(results)
	added := make(fileSet)
	unfinished := filepath.Join(staging, ".acquired-copying") // half a copy must not be rescued in turn
	for name, stamp := range r.files {
		if err := copyFile(filepath.Join(r.directory, name), unfinished, stamp); err != nil {
			return nil, err
		}
		if _, err := os.Lstat(filepath.Join(results, name)); !errors.Is(err, fs.ErrNotExist) {
			name = filepath.Join(fmt.Sprint(rescuedPrefix, r.number), name)
		}
		if exists(filepath.Join(results, name)) { // several jobs had a run of this number
			name = filepath.Join(filepath.Base(r.directory), name)
		}
		target := filepath.Join(results, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(target), 0o700), os.Rename(unfinished, target)); err != nil {
			return nil, err
		}
		added[name] = stamp
	}
	return added, nil
}
