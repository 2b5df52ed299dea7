package drive

import (
	"acquired/fsm/command"
	"acquired/proto/fault"
)

// A run whose submitter has left a project can still store files in its output folder. It cannot read, list, move
// or remove any.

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

func errStoresOnly() error {
	return fault.Denied.New("the job's submitter has left the project, so the run can only store files in its own output folder").
		With("store_only", "true")
}
