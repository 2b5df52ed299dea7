package worker

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"acquired/client/work"
)

// A script that resumes may append to its earlier results or summarize them, so it needs them back in "out".
// One that starts again from the beginning needs an empty "out". A change in the shared directory tells them apart.

// These end the name of a copy whose run may have left a checkpoint. A failed run also stores its results itself.
const checkpointSuffix, failedSuffix = "-checkpoint", "-failed"

// keepFailed copies the results of a failed run that may have left a checkpoint. It returns who holds the mark once
// they are stored, if anybody. It calls beforeCopy first, because that can take long.
func (s *sharedDirectory) keepFailed(w *workspace, t *work.Task, beforeCopy func()) (holder string) {
	if s.output == "" {
		return ""
	}
	err := asUser(s.user, func() error {
		if s.usesRealOutput() || !hasEntries(w.results(t)) || s.mark.holder() != s.mark.Run || !s.hasChanged(t) {
			return nil
		}
		holder = s.mark.Run // without a copy, the next run waits
		return nil
	})
	if err != nil || holder == "" || s.resume == "" {
		return holder
	}
	beforeCopy()
	l, err := loadJSON[links](w.links())
	if err == nil {
		err = asUser(s.user, func() error { return l.copyToResume(w.results(t), failedSuffix) })
	}
	if err != nil {
		s.notes = append(s.notes, "cannot keep the results for the next run: "+err.Error())
		return holder
	}
	s.notes = append(s.notes, "a copy of out/ is kept for the next run. To start afresh, remove your checkpoints and "+string(s.resume))
	return s.resume.name()
}

// usesRealOutput reports whether the run's results are in the directory's own "out".
func (s *sharedDirectory) usesRealOutput() bool { return s.isClaimed && isRealOutput(s.output) }

// restore puts the results of earlier runs back into "out", if their checkpoints may still exist.
func (s *sharedDirectory) restore(w *workspace, t *work.Task) error {
	if s.resume == "" {
		return nil
	}
	// Only the job's user may read the copies, so that user also has to write them.
	if err := w.handOver(s.user); err != nil {
		return workerCannot(err)
	}
	return asUser(s.user, func() error {
		if !s.resume.isOwnedBy(s.user) {
			return nil
		}
		runs, err := s.resume.rescuedRuns()
		if err != nil || len(runs) == 0 {
			return err
		}
		hasCheckpoint, resumes := s.hasChanged(t), false
		for _, run := range runs {
			hasFailed := strings.HasSuffix(run.directory, failedSuffix)
			switch {
			case hasCheckpoint && (hasFailed || strings.HasSuffix(run.directory, checkpointSuffix)):
				resumes = true
				err = s.restoreRun(w, t, run)
			case hasFailed:
				err = removeTree(run.directory)
			case strings.HasSuffix(run.directory, checkpointSuffix): // later checkpoints are not its own
				err = os.Rename(run.directory, strings.TrimSuffix(run.directory, checkpointSuffix))
			}
			if err != nil {
				return fmt.Errorf("restore the results of run %d: %w", run.number, err)
			}
		}
		if !resumes {
			s.mark.renew()
		}
		s.resume.removeIfEmpty()
		return nil
	})
}

func (s *sharedDirectory) restoreRun(w *workspace, t *work.Task, run rescuedRun) error {
	results, staging := w.results(t), w.job()
	if s.usesRealOutput() { // it was created after that run
		results, staging = s.output, s.output
	}
	if !fitInto(spareBytes(results), run.files) {
		return &work.Postponed{Err: fmt.Errorf("%s has no room for the earlier results in %s", filepath.Dir(results), s.resume)}
	}
	added, err := run.moveTo(results, staging)
	for name := range added {
		s.restored[storedName(name)] = true
	}
	s.notes = append(s.notes, added.notes(fmt.Sprintf("this run began with the files that run %d left in out/", run.number), "")...)
	return err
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
