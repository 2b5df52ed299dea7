package job

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// A run remembers the memberships with which it started, so that it can store its results after they have ended.
// They go with the run's record, so no later run inherits them.

const (
	// startRolesFormat is the first format in which a former member's run stores its results.
	startRolesFormat = 8
	// maxStartRoles allows two roles at each level of two paths.
	maxStartRoles = 4 * path.MaxDepth
)

// startRoles returns the submitter's roles as a member or manager of the job's project, of the project of its
// output folder, and of the projects above them.
func (o *order) startRoles(tx *command.Tx) (roles []path.Path) {
	drive := o.outputDrive()
	if tx.Format < startRolesFormat || drive == "" {
		return nil
	}
	submitter := tree.Find(tx, o.who.currentPath(tx))
	if submitter == nil {
		return nil
	}
	held := identity.Held(tx, submitter, tx.Time).Roles()
	candidates := projectRolesAlong(drive[len(tree.Drives):])
	if o.project != "" {
		candidates = append(candidates, projectRolesAlong(o.project[len(tree.Projects):])...)
	}
	for _, role := range candidates {
		if _, isHeld := slices.BinarySearch(held, string(role)); isHeld && !slices.Contains(roles, role) {
			roles = append(roles, role)
		}
	}
	return roles
}

// projectRolesAlong returns the roles of members and managers at each level of a path below /project or /drive.
func projectRolesAlong(below path.Path) (roles []path.Path) {
	for at := range below.Ancestors() {
		if at != path.Root {
			directory := tree.ProjectRoles + at
			roles = append(roles, directory+"/"+tree.MemberRole, directory+"/"+tree.ManagerRole)
		}
	}
	return roles
}

// outputDrive returns the drive of the output folder, or "". The order of a task does not say whether its array has
// an output folder, so it returns its first drive in any case.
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
	return drive != "" && tree.RefAsOf(r, drive, o.id.Index).Born != 0
}
