package worker

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"acquired/client/work"
)

// lineage identifies work across submissions, because a script that is submitted again finds the checkpoints of
// the earlier job. One job continues another if both have the same submitter and task number, and either the same
// output folder or the same program. Both keys can be part of a file name.
type lineage struct{ folder, program string }

func lineageOf(t *work.Task) lineage {
	program := append([]string{string(t.Script), string(t.Payload), t.Image}, t.Command...)
	for _, variable := range t.Environment {
		program = append(program, variable.Key, variable.Value)
	}
	for _, input := range t.Inputs {
		program = append(program, input.Path)
	}
	key := func(parts ...string) string {
		return fmt.Sprintf("-%016x", hashText(fmt.Sprintf("%q %q %q", t.Submitter, taskFolder(t), parts)))
	}
	return lineage{folder: key(t.Results.GetPath()), program: key(program...)}
}

func (l lineage) String() string { return l.folder + l.program }

// continues reports whether a text has one of the keys.
func (l lineage) continues(keys string) bool {
	return strings.Contains(keys, l.folder) || strings.Contains(keys, l.program)
}

func (d resumeDirectory) lineageFile() string { return filepath.Join(string(d), "lineage") }

func (d resumeDirectory) saveLineage(keys string) error {
	file, err := openRegular(d.lineageFile(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.WriteString(keys)
	return err
}

// loadLineage returns "" if the directory has no lineage.
func (d resumeDirectory) loadLineage() string {
	const maxLength = 64
	file, err := openRegular(d.lineageFile(), os.O_RDONLY, 0)
	if err != nil {
		return ""
	}
	defer file.Close()
	keys, _ := io.ReadAll(io.LimitReader(file, maxLength))
	return string(keys)
}

// predecessor is what an unfinished job has left for a job that continues it.
type predecessor struct {
	directory resumeDirectory
	// hasOwnFolder is set if its results are still owed to another output folder, and so must stay.
	hasOwnFolder bool
}

// namesIn lists a directory as far as it can be read.
func namesIn(directory string) (names []string) {
	entries, _ := os.ReadDir(directory)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// findPredecessors looks among the names in the job's directory.
func (s *sharedDirectory) findPredecessors(t *work.Task, names []string) (found []predecessor) {
	if s.resume == "" {
		return nil
	}
	own := lineageOf(t)
	for _, name := range names {
		d := resumeDirectory(filepath.Join(t.Directory, name))
		if !strings.HasPrefix(name, resumePrefix) || d == s.resume || !d.isOwnedBy(s.user) {
			continue
		}
		// Jobs that run side by side often share a folder, and must not take each other's results.
		keys := d.loadLineage()
		if s.isClaimed && own.continues(keys) || strings.Contains(keys, own.program) {
			found = append(found, predecessor{d, !strings.Contains(keys, own.folder)})
		}
	}
	return found
}

// inherit makes the files that predecessors wrote to a real "out" the job's own.
func (s *sharedDirectory) inherit(predecessors []predecessor, present fileSet) error {
	for _, p := range predecessors {
		record, err := p.directory.load()
		if err != nil {
			continue // it has no files there
		}
		record.finishRun(present)
		maps.Copy(s.record.Own, record.Own)
		if err := s.resume.save(s.record); err != nil {
			return err
		}
		if !p.hasOwnFolder {
			p.directory.forget()
		}
	}
	return nil
}
