package drive

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// A share with a project is stored as a share with the project's member role. It therefore follows changes in
// membership, and does not apply to a later project with the same name.

// projectShareFormat is the first format in which a share can name a project.
const projectShareFormat = 6

// isProjectRecipient reports whether p is a project, and the current format allows sharing with projects.
func isProjectRecipient(r kv.Reader, p path.Path) (ok bool) {
	if tree.IsProject(p) { // not charged, because older formats rejected a project without this read
		kv.MeterOf(r).Uncounted(func() { ok = system.CurrentFormat(r) >= projectShareFormat })
	}
	return ok
}

// mayNameProject reports whether the caller may use or see a project's name in the shares of a drive.
// Projects are hidden from outsiders, but the admins of a drive decide who gets its files.
func (a *Access) mayNameProject(d *drive, project path.Path) bool {
	isVisible := tree.Find(a.r, project) != nil && a.checkPermission(command.View, project) == nil
	return isVisible || d.path != "" && a.checkPermission(command.Admin, d.path) == nil
}

// addProjects adds projects to a share's recipients. Call it after all other checks, because its error reveals to
// an admin whether a project exists.
func (e *edit) addProjects(s *share, d *drive, projects []path.Path) error {
	for _, project := range projects {
		if !e.mayNameProject(d, project) {
			return fault.Denied.New("sharing with a project that you cannot see requires Admin on %s", d.path).
				With("path", string(d.path)).With("operation", command.Admin.String())
		}
		members := memberRoleOf(e.tx, project)
		if members.NodeID == 0 {
			return command.NotFound(project)
		}
		if !slices.Contains(s.with, members) {
			s.with = append(s.with, members)
		}
	}
	return nil
}

func memberRoleOf(r kv.Reader, project path.Path) tree.Ref {
	return tree.RefTo(r, tree.ProjectRoles+project[len(tree.Projects):]+"/"+tree.MemberRole)
}

// isProject reports whether a recipient was given as a project.
func (s *share) isProject(ref tree.Ref) bool {
	return s.namesProjects && ref.Path.Under(tree.ProjectRoles) && ref.Path.Base() == string(tree.MemberRole)
}

// nameRecipient returns a recipient's name as the share's creator specified it, if the caller may see that name.
func (a *Access) nameRecipient(describe describer, s *share, d *drive, ref tree.Ref) string {
	if !s.isProject(ref) {
		return describe.principalName(ref)
	}
	project := tree.ProjectOf(ref.Path)
	if a.mayNameProject(d, project) {
		return string(project)
	}
	return describe.principalName(tree.Ref{Path: project})
}
