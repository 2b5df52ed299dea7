package command

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// The packages for jobs and drives do not import each other, so a job reaches its files through these hooks. A run
// is one attempt to execute a job on a worker, and a run share is the worker's temporary access to a file.

// FirstRunShare is the lowest ID.Counter of a run share, whose ID.Index is the run's fencing token. No log entry
// issues that many ids, so a run share's id cannot collide with another id.
const FirstRunShare = 1 << 31

// A RunShare gives the worker of one run access to one file or folder, for as long as the run lasts.
type RunShare struct {
	Path string
	// Write allows writing as well as reading.
	Write bool
	// Submitter is the job's submitter, whose current permissions limit the access.
	Submitter Caller
	// Job is the id of the run's job or task.
	Job ID
	// StartRoles are the submitter's project roles when the run started. If losing those roles has cost the
	// submitter access to the output folder, the run can still store files there, but nothing else. A task of an
	// array is then limited to its own subfolder, TaskFolder.
	StartRoles []path.Path
	TaskFolder string
	// IsRevoked is set if the submitter's credentials were revoked during the run, which can then only store files too.
	IsRevoked bool
	// The other fields are set with StartRoles or IsRevoked, and decide which files such a run may replace. Project is the
	// job's, if it has one. HasStored reports whether any run of the job stored a version.
	Project     path.Path
	IsCancelled bool
	HasStored   func(version ID) bool
}

// FileUse is a file or folder that a new job is to use.
type FileUse struct {
	Path string
	// Write is set for an output folder. Later is set if the path need not exist yet.
	Write, Later bool
}

// FindRunShare returns the share with the id, if the caller is the worker of its run.
func FindRunShare(r kv.Reader, hooks []Hooks, caller *Caller, now int64, id ID) (s RunShare, ok bool) {
	for _, h := range hooks {
		if h.RunShare != nil && id.Counter >= FirstRunShare {
			return h.RunShare(r, caller, now, id)
		}
	}
	return s, false
}

// CheckFileUse checks that the caller may use a file, and returns the path of its drive.
func CheckFileUse(r kv.Reader, hooks []Hooks, caller *Caller, now int64, use FileUse) (drive path.Path, err error) {
	for _, h := range hooks {
		if h.CheckFileUse != nil {
			return h.CheckFileUse(r, caller, now, use)
		}
	}
	return "", NotFound(path.Path(use.Path))
}
