package worker

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"acquired/client/work"
	"acquired/cmd/acquired/internal/sbatch"
)

// A checkpoint is a regular file in the shared directory, or behind a link there, that changed during a run and
// still exists. The script, the logs and byproducts do not count.

// maxChangeSearch is how many files a search for checkpoints looks at.
const maxChangeSearch = 100_000

// checkpointList is the file in a copy of results that names the checkpoints of its run, separated by NUL.
const checkpointList = ".acquired-checkpoints"

// checkpointRule says which files of a job are not checkpoints.
type checkpointRule struct {
	// Script is a base name, and Logs are glob patterns for all tasks.
	Script string
	Logs   []string
}

func checkpointRuleOf(t *work.Task) (rule checkpointRule) {
	if len(t.Command) > 0 {
		rule.Script = filepath.Base(t.Command[0])
	}
	const number, text = "\x00any number", "\x00any text" // too long to be padded
	anyRun := sbatch.Run{Job: number, Task: number, Host: text, User: text}
	toGlob := strings.NewReplacer(number, "[0-9]*", text, "*", `\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)
	for _, variable := range []string{sbatch.OutputVariable, sbatch.ErrorVariable} {
		name := anyRun.FileName(jobVariable(t, variable))
		if !filepath.IsAbs(name) {
			name = filepath.Join(t.Directory, name)
		}
		rule.Logs = append(rule.Logs, toGlob.Replace(name))
	}
	return rule
}

// isScript also matches the backup and swap files of editors.
func (r checkpointRule) isScript(name string) bool {
	return slices.Contains([]string{r.Script, r.Script + "~", "." + r.Script + ".swp"}, name)
}

// fileID is the same for all paths to a file.
type fileID struct{ device, inode uint64 }

func idOf(stat *unix.Stat_t) fileID { return fileID{uint64(stat.Dev), stat.Ino} }

// checkpointSearch reads changed directories first, and then shallow ones, because it may not reach them all.
type checkpointSearch struct {
	rule  checkpointRule
	top   string
	since int64
	// skipped has the logs and the files that were visited.
	skipped map[fileID]bool
	// changed and unchanged are the directories left to read.
	changed, unchanged []string
	entries            int
	found              []string
}

// find returns the relative names of the checkpoints that are newer than a mark, and whether it saw all files.
func (r checkpointRule) find(m unstoredMark) (names []string, isComplete bool) {
	mark, err := os.Lstat(m.Path)
	if err != nil {
		return nil, false
	}
	s := checkpointSearch{rule: r, top: filepath.Dir(m.Path), since: mark.ModTime().UnixNano(), skipped: r.logFiles()}
	s.visit(".")
	for len(s.changed)+len(s.unchanged) > 0 && s.entries < maxChangeSearch {
		var directory string
		if len(s.changed) > 0 {
			directory, s.changed = s.changed[0], s.changed[1:]
		} else {
			directory, s.unchanged = s.unchanged[0], s.unchanged[1:]
		}
		s.read(directory)
	}
	return s.found, s.entries < maxChangeSearch
}

func (r checkpointRule) logFiles() map[fileID]bool {
	logs := make(map[fileID]bool)
	for _, pattern := range r.Logs {
		names, _ := filepath.Glob(pattern) // the pattern is valid
		for _, name := range names {
			var stat unix.Stat_t
			if unix.Stat(name, &stat) == nil && stat.Mode&unix.S_IFMT == unix.S_IFREG {
				logs[idOf(&stat)] = true
			}
		}
	}
	return logs
}

// read ignores what the job's user cannot read.
func (s *checkpointSearch) read(directory string) {
	file, err := os.OpenFile(filepath.Join(s.top, directory), os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return
	}
	defer file.Close()
	names, _ := file.Readdirnames(maxChangeSearch - s.entries)
	s.entries += len(names)
	for _, name := range names {
		if !isByproduct(filepath.Join(s.top, directory, name)) {
			s.visit(filepath.Join(directory, name))
		}
	}
}

func (s *checkpointSearch) visit(name string) {
	var stat unix.Stat_t
	if unix.Stat(filepath.Join(s.top, name), &stat) != nil || s.skipped[idOf(&stat)] {
		return
	}
	s.skipped[idOf(&stat)] = true
	hasChanged := stat.Ctim.Nano() >= s.since
	switch kind := stat.Mode & unix.S_IFMT; {
	case kind == unix.S_IFDIR && hasChanged:
		s.changed = append(s.changed, name)
	case kind == unix.S_IFDIR:
		s.unchanged = append(s.unchanged, name)
	case kind == unix.S_IFREG && hasChanged && !s.rule.isScript(filepath.Base(name)):
		s.found = append(s.found, name)
	}
}

// checkpoints returns those of the run, and of the runs that it resumed.
func (l links) checkpoints() []string {
	names, _ := l.Rule.find(l.Mark)
	for _, directory := range l.Restored {
		names = append(names, remainingCheckpoints(directory, l.Directory)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// saveCheckpoints records names with a copy of results.
func saveCheckpoints(directory string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	file, err := openRegular(filepath.Join(directory, checkpointList), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(strings.Join(names, "\x00"))
	return errors.Join(err, file.Close())
}

// remainingCheckpoints returns the names recorded with a copy of results that are still in the shared directory.
func remainingCheckpoints(directory, shared string) []string {
	file, err := openRegular(filepath.Join(directory, checkpointList), os.O_RDONLY, 0)
	if err != nil {
		return nil
	}
	defer file.Close()
	list, _ := io.ReadAll(io.LimitReader(file, maxResumeRecord)) // one name is enough
	return slices.DeleteFunc(strings.Split(string(list), "\x00"), func(name string) bool {
		info, err := os.Stat(filepath.Join(shared, name))
		return err != nil || !info.Mode().IsRegular()
	})
}

// isByproduct reports whether a file belongs to a worker, Git or Python.
func isByproduct(at string) bool {
	name := filepath.Base(at)
	isLog, _ := filepath.Match("slurm-*.out*", name) // the pattern is valid
	if isLog || strings.HasPrefix(name, ".acquired-") || name == ".git" || name == pythonCache {
		return true
	}
	target, _ := os.Readlink(at)
	return strings.Contains(target, "/"+workspacePrefix)
}
