package worker

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"acquired/client/work"
)

// surveyOutput returns the files in the "out" of a shared directory. It has none if that is missing, or
// the link of a run.
func surveyOutput(output string) (fileSet, error) {
	target, _ := os.Readlink(output)
	if info, err := os.Stat(output); err != nil || !info.IsDir() || strings.Contains(target, "/"+workspacePrefix) {
		return nil, nil
	}
	return survey(output)
}

// beginRun notes what is in "out" before the command starts. If that is the run's link, it makes it lead
// on to the results of the job's earlier runs.
func (s *sharedDirectory) beginRun(w *workspace, t *work.Task) error {
	if s.output == "" {
		return nil
	}
	var isLinked bool
	err := asUser(s.user, func() (err error) {
		present, _ := surveyOutput(s.output) // harvest reports it
		if s.resume != "" {
			if s.record, err = s.resume.begin(t, s.user, present); err == nil {
				target, _ := os.Readlink(s.output)
				isLinked = target == w.results(t)
				return nil
			}
			s.notes = append(s.notes, "cannot keep results from one run to the next: "+err.Error())
			s.resume, s.record = "", resumeRecord{}
		}
		s.record.beginRun(present)
		return nil
	})
	if t.Run > 1 && !s.record.IsComplete {
		// The run may skip work whose results it does not have, so it must not undo them.
		t.EarlierResults = nil
		s.notes = append(s.notes, "this run did not get the results of earlier runs: those that were stored stay in the output folder, and those of interrupted runs are missing")
	}
	if err != nil || !isLinked {
		return err
	}
	return errors.Join(os.Remove(w.results(t)), os.Symlink(s.resume.results(), w.results(t)))
}

// harvest copies the results of all of the job's runs from the shared directory into the scratch directory.
// It copies up to room bytes, and calls beforeCopy first, because that can take long.
func (s *sharedDirectory) harvest(w *workspace, t *work.Task, room uint64, beforeCopy func()) error {
	if s.output == "" {
		return nil
	}
	var others, resumable fileSet
	var hasResults bool
	err := asUser(s.user, func() (err error) {
		if s.resume != "" {
			if target, _ := os.Readlink(w.results(t)); target == s.resume.results() {
				_ = os.Remove(w.results(t)) // the collector refuses such a link
			}
			if exists(s.resume.results()) { // the job may have cleaned up its directory
				resumable, err = survey(s.resume.results())
			}
		}
		results, _ := os.ReadDir(w.results(t))
		hasResults = len(results) > 0
		var unread error
		others, unread = surveyOutput(s.output)
		return cmp.Or(err, unread)
	})
	s.record.finishRun(others)
	own := others.take(func(name string, _ fileStamp) bool { return s.record.owns(name) })
	special := own.take(isNotRegular)
	// The job may have overwritten these, but somebody else may also have put them there.
	foreign := own.take(func(_ string, stamp fileStamp) bool { return s.user != nil && stamp.owner != s.user.Uid })
	switch {
	case !s.isClaimed && len(own) > 0 && !hasResults:
		return fmt.Errorf("files were written to %s, which jobs that run side by side share: write results to $ACQUIRED_SCRATCH/out", s.output)
	case !s.isClaimed:
		s.notes = append(s.notes, own.notes("not stored, because only $ACQUIRED_SCRATCH/out is", s.output)...)
		return nil
	case err != nil:
		return err
	}
	s.hasResumable = len(resumable) > 0
	s.notes = slices.Concat(s.notes,
		others.notes("not stored, because they were there before", t.Results.Name),
		foreign.notes("not stored, because they belong to another Unix user", t.Results.Name),
		special.notes(notRegularNote, t.Results.Name),
		resumable.take(isNotRegular).notes(notRegularNote, t.Results.Name),
	)
	if len(own)+len(resumable) == 0 {
		return nil
	}
	if !fitInto(room, own, resumable) {
		return fmt.Errorf("the new files in %s exceed the %d MiB that the worker has room for", s.output, room>>20)
	}
	beforeCopy()
	return asUser(s.user, func() error {
		return cmp.Or(copyFiles(s.resume.results(), w.results(t), resumable), copyFiles(s.output, w.results(t), own))
	})
}

const notRegularNote = "links, special files and empty directories were not stored"

func isNotRegular(_ string, stamp fileStamp) bool { return !stamp.kind.IsRegular() }

func fitInto(room uint64, sets ...fileSet) bool {
	for _, files := range sets {
		for _, stamp := range files {
			if uint64(stamp.size) > room {
				return false
			}
			room -= uint64(stamp.size)
		}
	}
	return true
}

// copyFiles goes on after an error, and returns the first.
func copyFiles(from, to string, files fileSet) (first error) {
	for name, stamp := range files {
		first = cmp.Or(first, copyFile(filepath.Join(from, name), filepath.Join(to, name), stamp))
	}
	return first
}

func copyFile(from, to string, stamp fileStamp) error {
	source, err := openRegular(from, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer source.Close()
	var stat unix.Stat_t
	if err := errors.Join(unix.Fstat(int(source.Fd()), &stat), os.MkdirAll(filepath.Dir(to), 0o700)); err != nil {
		return err
	}
	if stampOf(stamp.kind, &stat) != stamp {
		return fmt.Errorf("%s changed after the job had ended", from)
	}
	target, err := openRegular(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fs.FileMode(stat.Mode).Perm()|0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyN(target, source, stamp.size)
	return errors.Join(err, target.Close(), os.Chtimes(to, time.Time{}, time.Unix(0, stamp.modified)))
}

// openRegular opens a file in a user's directory, without following a link or waiting for a pipe.
func openRegular(name string, flags int, mode fs.FileMode) (*os.File, error) {
	file, err := os.OpenFile(name, flags|syscall.O_NOFOLLOW|syscall.O_NONBLOCK|syscall.O_NOCTTY, mode)
	if err != nil {
		return nil, err
	}
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		file.Close()
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	return file, nil
}
