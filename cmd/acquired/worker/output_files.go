package worker

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"acquired/client/work"
	"acquired/cmd/acquired/slurm/sbatch"
	"acquired/cmd/acquired/worker/supervisor"
)

// maxLogAddress is the cluster's limit, in bytes.
const maxLogAddress = 1 << 10

// outputFiles are the files in a job's directory that get its standard output and error.
type outputFiles struct {
	task    *work.Task
	account account
	run     sbatch.Run

	logs  []supervisor.Log
	notes []string
	// areRequired is set if the job has named them.
	areRequired bool
}

// openOutputFiles opens the files for the output of a job with --chdir. A failure only adds a note to the job's log,
// because a job may start in a directory that it cannot write.
func (r *runner) openOutputFiles(t *work.Task, a account) *outputFiles {
	o := &outputFiles{task: t, account: a, run: r.slurmRun(t, a, t.Directory)}
	stdout, stderr := jobVariable(t, sbatch.OutputVariable), jobVariable(t, sbatch.ErrorVariable)
	if t.Directory == "" || t.Audit {
		return o
	}
	o.areRequired = stdout+stderr != ""
	err := asUser(a.user, func() error {
		if !exists(t.Directory) { // the supervisor reports it
			return nil
		}
		err := o.add(stdout, supervisor.Selection{Stdout: true, Stderr: stderr == ""})
		if stderr != "" {
			err = cmp.Or(err, o.add(stderr, supervisor.Selection{Stderr: true}))
		}
		return err
	})
	if err != nil {
		o.notes = append(o.notes, "the output was not written to the job's directory: "+err.Error())
	}
	return o
}

// add opens the file that a pattern names, or else the default one.
func (o *outputFiles) add(pattern string, streams supervisor.Selection) error {
	if pattern == os.DevNull || pattern == "none" { // sbatch accepts both
		return nil
	}
	if pattern != "" {
		// Only the first run truncates the file, and only if tasks do not share it and the job has not asked to append.
		// A file that already has the job's number in its name is the log of another job, perhaps of a real Slurm.
		mayBeOfOthers := o.run.SharesFile(pattern) || o.run.NamesJob(pattern)
		replace := o.task.Run == 1 && !mayBeOfOthers && jobVariable(o.task, sbatch.OpenModeVariable) != "append"
		err := o.open(o.run.FileName(pattern), replace, streams)
		if err == nil {
			return nil
		}
		o.notes = append(o.notes, fmt.Sprintf("using %s for the output instead: %v", o.run.DefaultFile(), err))
	}
	if o.open(o.run.DefaultFile(), false, streams) == nil {
		return nil
	}
	// An earlier run may have had another user id.
	return o.open(fmt.Sprintf("%s.%d", o.run.DefaultFile(), o.task.Run), false, streams)
}

func (o *outputFiles) open(name string, replace bool, streams supervisor.Selection) error {
	if !filepath.IsAbs(name) {
		name = o.task.Directory + "/" + name // Join would resolve ".." without regard to links
	}
	mode := fs.FileMode(0o777)
	if o.account.isTemporary { // like the job's own files
		mode = 0o700
	}
	directory, _ := filepath.Split(name)
	if err := os.MkdirAll(directory, mode); err != nil {
		return err
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_EXCL, mode&0o666)
	if errors.Is(err, fs.ErrExist) {
		file, err = o.openExisting(name, replace)
	}
	if err == nil {
		streams.Limit = maxLog // the supervisor writes them, and disk quotas may not stop root
		o.logs = append(o.logs, supervisor.Log{File: file, Selection: streams})
	}
	return err
}

// openExisting opens an existing output file. It accepts only a regular file of the job's user that has no other hard
// link, because other users may be able to create a file of that name.
func (o *outputFiles) openExisting(name string, replace bool) (*os.File, error) {
	file, err := openRegular(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	switch {
	case err != nil:
	case ownerOf(info) != uidOf(o.account.user):
		err = fmt.Errorf("%s belongs to another Unix user", name)
	case info.Sys().(*syscall.Stat_t).Nlink > 1:
		err = fmt.Errorf("%s is a hard link", name)
	case replace:
		err = file.Truncate(0)
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// haveBothStreams reports whether standard output and error go to the same file.
func (o *outputFiles) haveBothStreams() bool {
	switch len(o.logs) {
	case 1:
		return o.logs[0].Stdout && o.logs[0].Stderr
	case 2:
		first, firstErr := o.logs[0].File.Stat()
		second, secondErr := o.logs[1].File.Stat()
		return firstErr == nil && secondErr == nil && os.SameFile(first, second)
	}
	return false
}

// address returns the name of the first file, if it is still there and the cluster can store the name.
func (o *outputFiles) address() string {
	if len(o.logs) == 0 || len(o.logs[0].File.Name()) > maxLogAddress {
		return ""
	}
	name := o.logs[0].File.Name()
	err := asUser(o.account.user, func() error {
		_, err := os.Lstat(name)
		return err
	})
	if err != nil {
		return ""
	}
	return name
}

func (o *outputFiles) close() {
	for _, log := range o.logs {
		log.File.Close()
	}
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
