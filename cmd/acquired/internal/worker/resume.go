package worker

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"acquired/client/work"
	"acquired/server/durable"
)

// resumeDirectory is a private directory in a job's shared directory. A script that finds a checkpoint
// there skips the work that is done, so the results of that work must reach the next run, on any worker.
// It is removed when the job has succeeded, and is used only as the job's user.
type resumeDirectory string

const resumePrefix = ".acquired-job-"

// maxResumeRecord bounds what the worker reads of a file that the user can replace, in bytes.
const maxResumeRecord = 64 << 20

func (d resumeDirectory) record() string { return filepath.Join(string(d), "runs.json") }

// resumeRecord tells the job's files in a real "out" from the others.
type resumeRecord struct {
	// Own has the hashed names of the files that finished runs wrote.
	Own map[uint64]bool
	// Before has the hashed stamps of the files that a run found, until it has finished. It is then nil.
	Before map[uint64]bool
	// IsComplete says that the record is older than everything that the job has stored.
	IsComplete bool
	// Job began the latest run. Workers of earlier releases left it empty.
	Job string
}

// resumeDirectoryOf returns the directory of all jobs with one workKey and output folder.
func resumeDirectoryOf(t *work.Task, user *syscall.Credential, key string) resumeDirectory {
	name := fmt.Sprintf("%s%s-%016x", resumePrefix, key, hashText(t.Results.Path))
	// Workers of earlier releases had one for each job.
	job := hashText(fmt.Sprintf("%q %q %q", t.Results.Path, t.Command, t.Script))
	oldName := fmt.Sprintf("%s%s-%08x", resumePrefix, t.Id, uint32(job))
	_ = asUser(user, func() error { // link reports it
		if exists(filepath.Join(t.Directory, oldName)) {
			name = oldName
		}
		return nil
	})
	return resumeDirectory(filepath.Join(t.Directory, name))
}

func (d resumeDirectory) name() string { return filepath.Base(string(d)) }

func hashText(text string) uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(text))
	return hash.Sum64()
}

func hashFile(name string, stamp fileStamp) uint64 {
	return hashText(fmt.Sprintf("%s %d %d %d", name, stamp.size, stamp.modified, stamp.changed))
}

// isOwnedBy reports whether it is a real directory of the user. Others may be able to create its name.
func (d resumeDirectory) isOwnedBy(user *syscall.Credential) bool {
	info, err := os.Lstat(string(d))
	return err == nil && info.IsDir() && ownerOf(info) == uidOf(user)
}

func (d resumeDirectory) create(user *syscall.Credential) error {
	if err := os.Mkdir(string(d), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if !d.isOwnedBy(user) {
		d.removeIfEmpty() // the file system may give all new files one owner
		return fmt.Errorf("%s belongs to another Unix user", d)
	}
	return nil
}

func (d resumeDirectory) removeIfEmpty() { _ = syscall.Rmdir(string(d)) }

// begin records the start of a run that finds these files in a real "out".
func (d resumeDirectory) begin(t *work.Task, user *syscall.Credential, present fileSet) (record resumeRecord, err error) {
	if err := d.create(user); err != nil {
		return record, err
	}
	if record, err = d.load(); err != nil {
		record = resumeRecord{IsComplete: len(t.EarlierResults) == 0}
	}
	if record.isOfOtherJob(t.Id) {
		record.IsComplete = len(t.EarlierResults) == 0
	}
	record.Job = t.Id
	record.finishRun(present) // one that was interrupted
	record.beginRun(present)
	return record, d.save(record)
}

func (r *resumeRecord) isOfOtherJob(id string) bool { return r.Job != "" && r.Job != id }

func (r *resumeRecord) beginRun(present fileSet) {
	r.Before = make(map[uint64]bool)
	for name, stamp := range present {
		r.Before[hashFile(name, stamp)] = true
	}
}

// finishRun adds the files that have changed since beginRun to the job's own, and forgets those that are gone.
func (r *resumeRecord) finishRun(present fileSet) {
	own := make(map[uint64]bool)
	for name, stamp := range present {
		if r.owns(name) || r.Before != nil && !r.Before[hashFile(name, stamp)] {
			own[hashText(name)] = true
		}
	}
	r.Own, r.Before = own, nil
}

func (r *resumeRecord) owns(name string) bool { return r.Own[hashText(name)] }

func (d resumeDirectory) load() (record resumeRecord, err error) {
	file, err := openRegular(d.record(), os.O_RDONLY, 0)
	if err != nil {
		return record, err
	}
	defer file.Close()
	err = json.NewDecoder(io.LimitReader(file, maxResumeRecord)).Decode(&record)
	return record, err
}

// save is saveJSON for a directory in which the user may have put anything.
func (d resumeDirectory) save(record resumeRecord) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(d.record(), append(data, '\n'), durable.ReplaceOptions{NoSync: true})
}

// endRun records the end of a run before other jobs may write to "out". It removes the directory if the job
// has no results there. If it fails, the next run makes up for it.
func (d resumeDirectory) endRun(user *syscall.Credential, output string) {
	if !d.isOwnedBy(user) {
		return
	}
	record, _ := d.load() // without one, the job has no files in "out"
	present, err := surveyOutput(output)
	record.finishRun(present)
	switch {
	case err != nil:
	case len(record.Own) == 0:
		_ = os.Remove(d.record())
		d.removeIfEmpty()
	default:
		_ = d.save(record)
	}
}

// hasResultsIn reports whether earlier runs wrote to a real "out", which a script can create itself.
func (d resumeDirectory) hasResultsIn(user *syscall.Credential, output string) bool {
	if !d.isOwnedBy(user) {
		return false
	}
	record, _ := d.load() // without one, the job has no files there
	present, _ := surveyOutput(output)
	record.finishRun(present)
	return len(record.Own) > 0
}

// forgetRuns removes the resume directory of a job that has succeeded. Results that were rescued too late stay.
func (w *workspace) forgetRuns(job string) {
	if l, err := loadJSON[links](w.links()); err == nil && l.Resume != "" {
		_ = asUser(l.User, func() error {
			record, _ := l.Resume.load() // the next job may have begun during the upload
			if l.Resume.isOwnedBy(l.User) && !record.isOfOtherJob(job) {
				_ = os.Remove(l.Resume.record())
				l.Resume.removeIfEmpty()
			}
			return nil
		})
	}
}
