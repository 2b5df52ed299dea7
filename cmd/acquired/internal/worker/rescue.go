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

	"acquired/client/work"
)

// The "out" in a scratch directory is empty at the start of each run. But a script that finds a checkpoint
// in its shared directory does not write those results again, and an interrupted run cannot store them.
// So they are copied to the job's resume directory, and the next run that finishes adds them to its own.

// rescuedPrefix and the number of an interrupted run name its results.
const rescuedPrefix = "interrupted-run-"

// rescue copies the results that were not collected to the resume directory, if the job has one.
func (w *workspace) rescue() error {
	l, err := loadJSON[links](w.links())
	if err != nil || l.Resume == "" { // unlink reports the error
		return nil
	}
	if err := w.copyToResume(l); err != nil {
		return err
	}
	if !exists(w.collected()) { // what was collected is safe only once it is stored
		w.removeMark()
	}
	return nil
}

func (w *workspace) copyToResume(l links) error {
	if err := os.Chmod(w.root, 0o711); err != nil { // as during the run
		return err
	}
	results := filepath.Join(w.scratch(), filepath.Base(l.Output))
	return asUser(l.User, func() error {
		target := filepath.Join(string(l.Resume), fmt.Sprint(rescuedPrefix, l.Run))
		if info, err := os.Lstat(results); err != nil || !info.IsDir() || exists(target) {
			return nil
		}
		files, unread := survey(results)
		files.take(isNotRegular)
		if len(files) == 0 {
			return unread
		}
		if !fitInto(spareBytes(l.Directory), files) {
			return fmt.Errorf("%s has no room for them", l.Directory)
		}
		if err := l.Resume.create(l.User, l.Lineage); err != nil {
			return err
		}
		// The next run may have begun on another worker, and must not find half a copy.
		unfinished := filepath.Join(string(l.Resume), fmt.Sprint("copying-", l.Run))
		err := copyFiles(results, unfinished, files)
		if isDiskFault(err) {
			return errors.Join(err, removeTree(unfinished))
		}
		return errors.Join(unread, err, os.Rename(unfinished, target))
	})
}

// findRescued returns the results of the interrupted runs of the job and its predecessors.
func (s *sharedDirectory) findRescued(t *work.Task, results string) (all []rescuedRun, err error) {
	sources := s.findPredecessors(t, namesIn(t.Directory))
	if s.resume.isOwnedBy(s.user) {
		sources = slices.Insert(sources, 0, predecessor{directory: s.resume})
	}
	for _, source := range sources {
		runs, err := source.directory.rescuedRuns(results)
		if err != nil {
			return nil, err
		}
		for _, run := range runs {
			run.stays = source.hasOwnFolder
			all = append(all, run)
		}
	}
	s.noteOtherJobs(t, all)
	return all, nil
}

// noteOtherJobs names the rescued results that the job does not store. Tasks skip this, because each would
// name those of the rest of its array.
func (s *sharedDirectory) noteOtherJobs(t *work.Task, own []rescuedRun) {
	if t.Array != "" {
		return
	}
	names, _ := fs.Glob(os.DirFS(t.Directory), resumePrefix+"*/"+rescuedPrefix+"*") // the pattern is valid
	others := make(fileSet)
	for _, name := range names {
		if !slices.ContainsFunc(own, func(run rescuedRun) bool { return run.directory == filepath.Join(t.Directory, name) }) {
			others[name] = fileStamp{}
		}
	}
	s.notes = append(s.notes, others.notes(`not stored, because they are the results of other jobs, which "job retry" continues`, "")...)
}

// rescuedRun has the results of an interrupted run.
type rescuedRun struct {
	number    uint32
	directory string
	files     fileSet
	// stays is set if another job still needs the directory.
	stays bool
}

// rescuedRuns returns the newest run first. It leaves out the files that the present run has written again.
func (d resumeDirectory) rescuedRuns(results string) (runs []rescuedRun, err error) {
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		run := rescuedRun{directory: filepath.Join(string(d), entry.Name())}
		if _, err := fmt.Sscanf(entry.Name(), rescuedPrefix+"%d", &run.number); err != nil || !entry.IsDir() {
			continue
		}
		if run.files, err = survey(run.directory); err != nil {
			return nil, err
		}
		run.files.take(isNotRegular)
		run.dropRepeated(results)
		runs = append(runs, run)
	}
	slices.SortFunc(runs, func(a, b rescuedRun) int { return cmp.Compare(b.number, a.number) })
	return runs, nil
}

// dropRepeated forgets each file that is the beginning, or all, of the result with its name.
func (r rescuedRun) dropRepeated(results string) {
	r.files.take(func(name string, stamp fileStamp) bool {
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

// moveTo adds the files to the results of the present run, and returns notes for the job's log. A file whose
// name is taken goes to a subdirectory: it may be the first part of something that the script appends to.
func (r rescuedRun) moveTo(w *workspace, results string) (notes []string, err error) {
	r.dropRepeated(results)
	added := make(fileSet)
	unfinished := filepath.Join(w.job(), "copying") // half a copy must not be rescued in turn
	for name, stamp := range r.files {
		if err := copyFile(filepath.Join(r.directory, name), unfinished, stamp); err != nil {
			return nil, err
		}
		if _, err := os.Lstat(filepath.Join(results, name)); !errors.Is(err, fs.ErrNotExist) {
			name = filepath.Join(filepath.Base(r.directory), name)
		}
		for exists(filepath.Join(results, name)) { // several jobs had a run of this number
			name = filepath.Join(filepath.Base(r.directory), name)
		}
		target := filepath.Join(results, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(target), 0o700), os.Rename(unfinished, target)); err != nil {
			return nil, err
		}
		added[name] = stamp
	}
	if !r.stays {
		err = removeTree(r.directory)
		resumeDirectory(filepath.Dir(r.directory)).removeIfEmpty()
	}
	return added.notes(fmt.Sprintf("stored as the interrupted run %d left them", r.number), ""), err
}
