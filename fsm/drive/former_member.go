package drive

import (
	"acquired/fsm/command"
	"acquired/proto/fault"
)

// A run whose submitter has left a project can still store files in its output folder. It cannot read, list, move
// or remove any.

// ownFilesOnlyFormat is the first format in which some of these runs can replace only their own job's files.
const ownFilesOnlyFormat = 9

// locateAsFormerMember finds the output folder of a run as if its submitter still had the roles with which it
// started. The present clauses, grants and denials decide.
func (a *Access) locateAsFormerMember(run command.RunShare) (place, error) {
	member := run.Submitter
	member.FormerRoles = run.StartRoles
	return (&Access{r: a.r, now: a.now, caller: &member}).locateForJob(run.Path, run.Write)
}

// isInTaskFolder reports whether a place in an output folder is below a task's subfolder. An empty name is that of a
// job outside an array, which has the whole folder.
func (p *place) isInTaskFolder(name string) bool {
	return name == "" || len(p.names) > 1 && p.names[0] == name
}

// hasStoredResult reports whether the worker of a run that only stores has uploaded the file at a place. It may
// skip that file when it repeats an upload, which would otherwise push out the older versions.
func (a *Access) hasStoredResult(p *place) bool {
	if !p.storesOnly {
		return false
	}
	c, ok := p.findFile(a.r)
	return ok && a.is(c.last().current.by)
}

// predatesJob reports whether the file at a place is older than the job of a former member's run. She could read it
// then, so skipping an unchanged copy reveals nothing. Refusing that copy would fail a job that replaces nothing.
func (a *Access) predatesJob(p *place) bool {
	c, ok := p.findFile(a.r)
	return ok && c.last().current.id.Before(p.formerMembersRun.Job)
}

// checkMayReplace lets a former member's run replace a file that its job did not store only if the project still
// wants its results. That is not so once the job is cancelled. Nor is it known for a job of another project, which
// the drive's managers can neither see nor cancel.
//
// The detail own_files_only makes a worker store the results in a subfolder. A worker of format 8 skips the file
// that the detail path names, and fails the job.
func (e *edit) checkMayReplace(p *place) error {
	run := p.formerMembersRun
	if run == nil || e.tx.Format < ownFilesOnlyFormat {
		return nil
	}
	var cause, explanation string
	switch {
	case !p.drive.project.Covers(run.Project):
		cause, explanation = "other_project", "belongs neither to the drive's project nor to a subproject"
	case run.IsCancelled:
		cause, explanation = "cancelled", "was cancelled"
	default:
		return nil
	}
	c, isTaken := p.findFile(e.tx)
	if !isTaken || run.HasStored(c.last().current.id) {
		return nil
	}
	const refusal = "%s exists, and the job can replace only files that it stored itself: " +
		"its submitter has lost the project role that gave access to the output folder, and the job %s"
	return fault.Exists.New(refusal, p.text, explanation).With("path", p.text).With("own_files_only", cause)
}

func errStoresOnly() error {
	return fault.Denied.New("the job's submitter has left the project, so the run can only store files in its own output folder").
		With("store_only", "true")
}
