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

// surveyOutput returns the files in the "out" of a shared directory. It returns nil if that is missing, or
// the link of a run.
func surveyOutput(output string) (fileSet, error) {
	if !isRealOutput(output) {
		return nil, nil
	}
	return survey(output)
}

func isRealOutput(output string) bool {
	target, _ := os.Readlink(output)
	info, err := os.Stat(output)
	return err == nil && info.IsDir() && !strings.Contains(target, "/"+workspacePrefix)
}

// beginRun notes what is in "out" before the command starts.
func (s *sharedDirectory) beginRun(t *work.Task) error {
	if s.output == "" {
		return nil
	}
	var present fileSet
	err := asUser(s.user, func() (err error) {
		present, _ = surveyOutput(s.output) // harvest reports it
		if s.isClaimed && s.resume != "" {
			if s.record, err = s.resume.begin(t, s.user, present); err == nil {
				if present != nil { // a real "out" outlasts the machine
					s.mark.passTo(s.resume.name())
				}
				return nil
			}
			s.notes = append(s.notes, "cannot keep results from one run to the next: "+err.Error())
			s.record = resumeRecord{}
		}
		s.record.beginRun(present)
		return nil
	})
	s.hasAllResults = present != nil && s.record.IsComplete
	return err
}

// harvest copies the results of all of the job's runs from the shared directory into the scratch directory.
// It copies up to room bytes, and calls beforeCopy first, because that can take long.
func (s *sharedDirectory) harvest(w *workspace, t *work.Task, room uint64, beforeCopy func()) error {
	if s.output == "" {
		return nil
	}
	results := w.results(t)
	own, err := s.ownFiles(results)
	if err != nil {
		return err
	}
	var rescued []rescuedRun
	err = asUser(s.user, func() (err error) {
		s.noteOtherJobs(t)
		if s.resume.isOwnedBy(s.user) {
			rescued, err = s.resume.rescuedRuns()
		}
		rescued = slices.DeleteFunc(rescued, func(run rescuedRun) bool { return slices.Contains(s.restoredCopies, run.directory) })
		for _, run := range rescued {
			run.files.take(isNotRegular)
			run.dropRepeated(results)
		}
		return err
	})
	if err != nil || len(own)+len(rescued) == 0 {
		return err
	}
	all := []fileSet{own}
	for _, run := range rescued {
		all = append(all, run.files)
	}
	if !fitInto(room, all...) {
		return fmt.Errorf("the new files in %s exceed the %d MiB that the worker has room for", s.output, room>>20)
	}
	beforeCopy()
	return asUser(s.user, func() error {
		if err := copyFiles(s.output, results, own); err != nil {
			return err
		}
		for _, run := range rescued {
			added, err := run.addTo(results, w.job())
			if err == nil {
				err = removeCopy(run.directory)
			}
			if err != nil {
				return err
			}
			s.notes = append(s.notes, added.notes(fmt.Sprintf("stored as the interrupted run %d left them", run.number), "")...)
		}
		s.resume.removeIfEmpty()
		return nil
	})
}

// ownFiles returns the job's results in a real "out", and adds notes on the other files there.
func (s *sharedDirectory) ownFiles(scratchResults string) (fileSet, error) {
	var others fileSet
	var hasResults bool
	err := asUser(s.user, func() (err error) {
		results, _ := os.ReadDir(scratchResults)
		hasResults = len(results) > 0
		others, err = surveyOutput(s.output)
		return err
	})
	s.record.finishRun(others)
	own := others.take(func(name string, _ fileStamp) bool { return s.record.owns(name) })
	special := own.take(isNotRegular)
	// The job may have overwritten these, but somebody else may also have put them there.
	foreign := own.take(func(_ string, stamp fileStamp) bool { return s.user != nil && stamp.owner != s.user.Uid })
	switch {
	case !s.isClaimed && len(own) > 0 && !hasResults:
		return nil, fmt.Errorf("files were written to %s, which jobs that run side by side share: write results to $ACQUIRED_SCRATCH/out", s.output)
	case !s.isClaimed:
		s.notes = append(s.notes, own.notes("not stored, because only $ACQUIRED_SCRATCH/out is", s.output)...)
		return nil, nil
	case err != nil:
		return nil, err
	}
	name := filepath.Base(s.output)
	s.notes = slices.Concat(s.notes,
		others.notes("not stored, because they were there before", name),
		foreign.notes("not stored, because they belong to another Unix user", name),
		special.notes("links, special files and empty directories were not stored", name),
	)
	return own, nil
}

func isNotRegular(_ string, stamp fileStamp) bool { return !stamp.kind.IsRegular() }

// isSpecial matches what copyFile cannot copy.
func isSpecial(_ string, stamp fileStamp) bool { return stamp.kind&^(fs.ModeDir|fs.ModeSymlink) != 0 }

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

// copyFile copies a regular file, an empty directory or a symbolic link.
func copyFile(from, to string, stamp fileStamp) error {
	switch stamp.kind {
	case fs.ModeDir:
		return os.MkdirAll(to, 0o700)
	case fs.ModeSymlink:
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.Symlink(target, to))
	}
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
