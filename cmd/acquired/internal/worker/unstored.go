package worker

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"acquired/client/work"
)

// A run with --chdir can have its checkpoints in the shared directory, and its results on the worker's disk. If
// that disk is lost, the next run skips work whose results nobody has. So a run keeps an empty file in the shared
// directory until its results are safe, and a run that may have continued from such a mark fails.

const unstoredPrefix = ".acquired-unstored-"

// maxCheckpointSearch is how many files a run looks at before it assumes that there is a checkpoint.
const maxCheckpointSearch = 100_000

// unstoredMark is the mark of one run. The zero value is none.
type unstoredMark struct {
	Path string
	// Lineage follows Path for as long as other jobs can tell from the mark that the run was lost: it holds
	// the claim on "out", which they would have had to wait for.
	Lineage string
}

func markPrefix(t *work.Task) string { return unstoredPrefix + t.Id + "-" }

func newMark(t *work.Task, claimsOutput, hasTemporaryUser bool) unstoredMark {
	m := unstoredMark{Path: filepath.Join(t.Directory, fmt.Sprint(markPrefix(t), t.Token))}
	switch own := lineageOf(t); {
	case !claimsOutput:
	case hasTemporaryUser: // its mark outlasts its claim, and must not fail the other jobs of its folder
		m.Lineage = own.program
	default:
		m.Lineage = own.String()
	}
	return m
}

func (m unstoredMark) create() error {
	file, err := openRegular(m.Path+m.Lineage, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return file.Close()
}

// dropLineage lets other jobs ignore the mark while the results are stored.
func (m unstoredMark) dropLineage() {
	_ = os.Rename(m.Path+m.Lineage, m.Path) // not every run creates its mark
}

// removeMark records that the run's results are stored or rescued.
func (w *workspace) removeMark() {
	l, err := loadJSON[links](w.links())
	if err != nil || l.Mark.Path == "" {
		return
	}
	_ = asUser(l.User, func() error { // a run that finds the mark names it
		l.Mark.dropLineage()
		return os.Remove(l.Mark.Path)
	})
}

// lostRun is an earlier run whose results are not safe, and whose work the present run may skip.
type lostRun struct{ mark, checkpoint string }

// findLostRuns looks for marks among the names in the job's directory. It removes those that no longer matter.
func (s *sharedDirectory) findLostRuns(t *work.Task, names []string) (lost []lostRun) {
	own := lineageOf(t)
	for _, name := range names {
		isPredecessor := s.isClaimed && strings.HasPrefix(name, unstoredPrefix) && own.continues(name)
		if !isPredecessor && !strings.HasPrefix(name, markPrefix(t)) {
			continue
		}
		mark := filepath.Join(t.Directory, name)
		info, err := os.Lstat(mark)
		if err != nil {
			continue // its worker has just rescued the results
		}
		checkpoint := findChange(t.Directory, info.ModTime().UnixNano())
		if checkpoint == "" || len(s.record.Own) > 0 { // it starts afresh, or the lost run created a real "out"
			_ = os.Remove(mark)
			continue
		}
		lost = append(lost, lostRun{mark, checkpoint})
	}
	return lost
}

// findChange returns a file that may have changed since a time, or "". It skips the files that workers create.
func findChange(directory string, since int64) (changed string) {
	top, seen := directory+"/", 0
	_ = filepath.WalkDir(top, func(at string, entry fs.DirEntry, err error) error {
		if err != nil || at == top { // the job cannot read it either
			return nil
		}
		if isWorkersFile(at) {
			if entry.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		seen++
		var stat unix.Stat_t
		if seen > maxCheckpointSearch || unix.Lstat(at, &stat) == nil && stat.Ctim.Nano() >= since {
			changed = at
			return fs.SkipAll
		}
		return nil
	})
	return changed
}

func isWorkersFile(at string) bool {
	name := filepath.Base(at)
	isLog, _ := filepath.Match("slurm-*.out*", name) // the pattern is valid
	target, _ := os.Readlink(at)
	return isLog || strings.HasPrefix(name, ".acquired-") || strings.Contains(target, "/"+workspacePrefix)
}

// checkLostRuns returns an error unless the workers of all lost runs have rescued their results by now.
func (s *sharedDirectory) checkLostRuns() error {
	if len(s.lost) == 0 {
		return nil
	}
	return asUser(s.user, func() error {
		i := slices.IndexFunc(s.lost, func(run lostRun) bool { return exists(run.mark) })
		if i < 0 {
			return nil
		}
		return fmt.Errorf("an earlier run never stored its results, and this one may have skipped that work because of files such as %q. "+
			"Start the earlier run's worker again, or remove the checkpoints and %q, and then retry the job", s.lost[i].checkpoint, s.lost[i].mark)
	})
}
