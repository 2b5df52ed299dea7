package worker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"acquired/client/work"
)

// A script that resumes may append to its earlier results or summarize them, so it needs them back in "out".
// One that starts again from the beginning needs an empty "out". A checkpoint tells them apart.

// failedSuffix ends the name of a copy whose run failed. Such a run also stores its results, so no job waits for the copy.
const failedSuffix = "-failed"

func isOfFailedRun(name string) bool { return strings.HasSuffix(name, failedSuffix) }

// keepFailed copies the results of a failed run that has left a checkpoint. It calls beforeCopy first, because that
// can take long.
func (s *sharedDirectory) keepFailed(w *workspace, t *work.Task, beforeCopy func()) {
	l, err := loadJSON[links](w.links())
	if err != nil || s.output == "" { // unlink reports the error
		return
	}
	var checkpoints []string
	err = asUser(s.user, func() error {
		if !s.usesRealOutput() && hasEntries(w.results(t)) && s.mark.holder() == s.mark.Run {
			checkpoints = l.checkpoints()
		}
		return nil
	})
	switch {
	case err != nil:
	case len(checkpoints) == 0:
		return
	case s.resume == "":
		err = errors.New("it gets another user id")
	default:
		beforeCopy()
		err = asUser(s.user, func() error { return l.copyToResume(w.results(t), failedSuffix, checkpoints) })
	}
	if err != nil {
		s.notes = append(s.notes, "cannot keep the results for the next run, which starts with an empty out/: "+err.Error())
		return
	}
	s.notes = append(s.notes, fmt.Sprintf("a copy of out/ is kept for the next run, because %q may be a checkpoint. "+
		"To start afresh, remove your checkpoints and %s", checkpoints[0], s.resume))
}

// usesRealOutput reports whether the run's results are in the directory's own "out".
func (s *sharedDirectory) usesRealOutput() bool { return s.isClaimed && isRealOutput(s.output) }

// restore puts the results of earlier runs back into "out", if their checkpoints still exist.
func (s *sharedDirectory) restore(w *workspace, t *work.Task) error {
	if s.resume == "" {
		return nil
	}
	// Only the job's user may read the copies, so that user also has to write them.
	if err := w.handOver(s.user); err != nil {
		return workerCannot(err)
	}
	err := asUser(s.user, func() error { return s.restoreRuns(w, t) })
	if err != nil || len(s.restoredCopies) == 0 {
		return err
	}
	l, err := loadJSON[links](w.links())
	if err != nil {
		return err
	}
	l.Restored = s.restoredCopies
	return saveJSON(w.links(), l)
}

func (s *sharedDirectory) restoreRuns(w *workspace, t *work.Task) error {
	if !s.resume.isOwnedBy(s.user) {
		return nil
	}
	if err := s.adoptFailed(t); err != nil {
		return err
	}
	runs, err := s.resume.rescuedRuns()
	if err != nil || len(runs) == 0 {
		return err
	}
	var resumed []rescuedRun
	for _, run := range runs { // while "out" is empty, because a link may lead there
		switch {
		case len(remainingCheckpoints(run.directory, t.Directory)) > 0:
			resumed = append(resumed, run)
		case isOfFailedRun(run.directory):
			err = removeCopy(run.directory)
		default: // later checkpoints are not its own
			err = os.RemoveAll(filepath.Join(run.directory, checkpointList))
		}
		if err != nil {
			return err
		}
	}
	for _, run := range resumed {
		if err := s.restoreRun(w, t, run); err != nil {
			return fmt.Errorf("restore the results of run %d: %w", run.number, err)
		}
	}
	if len(resumed) == 0 {
		s.mark.renew()
	}
	s.resume.removeIfEmpty()
	return nil
}

// adoptFailed takes over the copies of failed jobs that differ from this one only in their output folder.
func (s *sharedDirectory) adoptFailed(t *work.Task) error {
	if !s.isClaimed {
		return nil
	}
	pattern := resumePrefix + workKey(t, true) + "-*/" + rescuedPrefix + "*" + failedSuffix
	names, _ := fs.Glob(os.DirFS(t.Directory), pattern) // the pattern is valid
	for _, name := range names {
		other := resumeDirectory(filepath.Join(t.Directory, filepath.Dir(name)))
		if other == s.resume || !other.isOwnedBy(s.user) {
			continue
		}
		if err := os.Rename(filepath.Join(t.Directory, name), filepath.Join(string(s.resume), filepath.Base(name))); err != nil {
			return err
		}
		other.removeIfEmpty()
	}
	return nil
}

func (s *sharedDirectory) restoreRun(w *workspace, t *work.Task, run rescuedRun) error {
	results, staging := w.results(t), w.job()
	if s.usesRealOutput() { // it was created after that run
		results, staging = s.output, s.output
	}
	if !fitInto(spareBytes(results), run.files) {
		return &work.Postponed{Err: fmt.Errorf("%s has no room for the earlier results in %s", filepath.Dir(results), s.resume)}
	}
	added, err := run.addTo(results, staging)
	if err != nil {
		return err
	}
	for name := range added {
		s.restored[storedName(name)] = true
	}
	s.notes = append(s.notes, added.notes(fmt.Sprintf("this run began with the files that run %d left in out/", run.number), "")...)
	if s.usesRealOutput() { // it outlasts the machine
		return removeCopy(run.directory)
	}
	s.restoredCopies = append(s.restoredCopies, run.directory)
	return nil
}

// limitUndo keeps a run from undoing stored results that it did not begin with, because it may have skipped that
// work. It returns the names that the run may undo, or nil for all of t.EarlierResults.
func (s *sharedDirectory) limitUndo(t *work.Task) map[string]bool {
	if s.output == "" || t.Run == 1 || s.hasAllResults {
		return nil
	}
	if len(s.restored) > 0 {
		return s.restored
	}
	t.EarlierResults = nil
	s.notes = append(s.notes, "this run began without the results of earlier runs. Files that they stored stay in the output folder, "+
		"unless this run replaced them")
	return nil
}
