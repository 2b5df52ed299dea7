package worker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"acquired/client/work"
)

// A run with --chdir can have its checkpoints in the shared directory, and its results on the worker's disk. If
// that disk is lost, the next run would skip work whose results nobody has. So a mark in the shared directory
// says where the results are while a run may need them, and one that cannot reach them does not start.

const unstoredPrefix = ".acquired-unstored-"

// workKey is the same for a job that is submitted again, and so finds the checkpoints of the first.
func workKey(t *work.Task, claimsOutput bool) string {
	parts := append([]string{t.Submitter, taskFolder(t), string(t.Payload), t.Image}, t.Command...)
	for _, variable := range t.Environment {
		parts = append(parts, variable.Key, variable.Value)
	}
	for _, input := range t.Inputs {
		parts = append(parts, input.Path)
	}
	if !claimsOutput { // jobs with one key take turns, and these are meant to run side by side
		parts = append(parts, string(t.Script), t.Results.Path)
	}
	return fmt.Sprintf("%016x", hashText(fmt.Sprintf("%q", parts)))
}

// unstoredMark is a symbolic link, which all users can read. Its target names the holder of the results: a run or
// a resume directory. Its time is when the first run with unstored results began.
type unstoredMark struct {
	Path string
	// Run names the present run as a holder.
	Run string
}

func (m unstoredMark) holder() string {
	holder, _ := os.Readlink(m.Path)
	return holder
}

// renew sets the time to the present, so that earlier changes no longer count as checkpoints.
func (m unstoredMark) renew() { _ = unix.Lutimes(m.Path, nil) }

// passTo changes the holder and keeps the time. If it fails, the old mark still stops later runs.
func (m unstoredMark) passTo(holder string) {
	info, err := os.Lstat(m.Path)
	next := m.Path + "-" + m.Run
	if err != nil || os.Symlink(holder, next) != nil {
		return
	}
	began := unix.NsecToTimeval(info.ModTime().UnixNano())
	if unix.Lutimes(next, []unix.Timeval{began, began}) != nil || os.Rename(next, m.Path) != nil {
		_ = os.Remove(next)
	}
}

// releaseMark records that the run's results are stored. It removes the mark, and the copies that they replace.
func (w *workspace) releaseMark() {
	l, err := loadJSON[links](w.links())
	if err != nil || l.Mark.Path == "" {
		return
	}
	_ = asUser(l.User, func() error { // a run that finds the mark names it
		l.removeRestored()
		if holder := l.Mark.holder(); holder != l.Mark.Run && holder != l.Resume.name() {
			return nil
		}
		return os.Remove(l.Mark.Path)
	})
}

// takeMark postpones a run that could resume without the earlier results. Call it as the job's user.
func (s *sharedDirectory) takeMark(t *work.Task) error {
	if err := os.Symlink(s.mark.Run, s.mark.Path); !errors.Is(err, fs.ErrExist) {
		return nil // a job can run in a directory that it cannot write
	}
	holder := s.mark.holder()
	isForeign := exists(string(s.resume)) && !s.resume.isOwnedBy(s.user)
	isReachable := holder == s.resume.name() && !isForeign || s.resume.hasResultsIn(s.user, s.output)
	mayBeRunning := holder == "" || !s.isClaimed && !strings.HasSuffix(holder, "-job-"+t.Id)
	if !isReachable && (mayBeRunning || s.hasChanged(t)) {
		return &work.Postponed{Err: fmt.Errorf("the results of an earlier run (%s) are not stored yet or are out of reach, and this job might skip that work. "+
			"If that run has ended, start its worker or retry its job. To start afresh instead, remove your checkpoints, if any, and %s", holder, s.mark.Path)}
	}
	s.mark.passTo(s.mark.Run)
	return nil
}

// hasChanged reports whether the directory has a checkpoint that is newer than the mark.
func (s *sharedDirectory) hasChanged(t *work.Task) bool {
	names, _ := checkpointRuleOf(t).find(s.mark)
	return len(names) > 0
}
