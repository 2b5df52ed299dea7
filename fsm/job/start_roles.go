package job

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// A running job should be able to store its results even if its submitter leaves the project during the
// run. The job therefore records its start roles: the submitter's project roles when the newest run
// started. The roles are kept when a run is lost, because the worker might still reclaim the run.

const (
	// startRolesFormat is the first format in which a former member's run stores its results.
	startRolesFormat = 8
	// maxStartRoles limits the size of a job's record.
	maxStartRoles = 32
)

// startRoles returns the roles to record for a new run. These are the submitter's roles anywhere under the
// top-level project of the output drive, or of the job. The list is cut off at maxStartRoles, so roles in
// the projects that contain the drive or the job come first.
func (o *order) startRoles(tx *command.Tx) (roles []path.Path) {
	drive := o.outputDrive()
	if tx.Format < startRolesFormat || drive == "" {
		return nil
	}
	submitter := tree.Find(tx, o.submitter.currentPath(tx))
	if submitter == nil {
		return nil
	}
	directories := roleDirectoriesAlong(drive[len(tree.Drives):])
	if o.project != "" {
		directories = append(directories, roleDirectoriesAlong(o.project[len(tree.Projects):])...)
	}
	var otherRoles []path.Path
	for _, name := range identity.Held(tx, submitter, tx.Time).Roles() {
		role := path.Path(name)
		switch {
		case slices.Contains(directories, role.Parent()):
			roles = append(roles, role)
		case slices.ContainsFunc(directories, func(directory path.Path) bool { return directory.Covers(role) }):
			otherRoles = append(otherRoles, role)
		}
	}
	roles = append(roles, otherRoles...)
	return roles[:min(len(roles), maxStartRoles)]
}

// roleDirectoriesAlong returns the role directory for each level of a path relative to /project or /drive.
// For /climate/ice, these are the role directories of the projects climate and climate/ice.
func roleDirectoriesAlong(relativePath path.Path) (directories []path.Path) {
	for ancestor := range relativePath.Ancestors() {
		if ancestor != path.Root {
			directories = append(directories, tree.ProjectRoles+ancestor)
		}
	}
	return directories
}

// outputDrive returns the drive of the output folder, or "" if the job has no output folder. A task's
// order does not record whether its array has an output folder, so for a task the result is always the
// first drive that it uses, if any.
func (o *order) outputDrive() path.Path {
	first := slices.IndexFunc(o.uses, tree.Drives.Covers)
	if first < 0 || o.output == "" && !o.isTask() {
		return ""
	}
	return o.uses[first]
}

// hasOutputDrive reports whether the drive of the output folder is still the one that the job was submitted with.
func (o *order) hasOutputDrive(r kv.Reader) bool {
	drive := o.outputDrive()
	return drive != "" && tree.RefAsOf(r, drive, o.id.Index).NodeID != 0
}
