package project

import (
	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project/admission"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// archival marks a project as archived. Archiving writes nothing else: each domain checks for the mark before it
// starts something new. So the cost is the same for any project, and unarchiving cannot lose or revive anything.
type archival struct {
	project path.Path
	at      int64
	by      tree.Ref
	// authority is the highest path that the archiver administered. Unarchiving requires at least as much.
	authority path.Path
}

func (a *archival) fields(f kv.Fields) kv.Fields {
	return f.Path(&a.project).Int(&a.at).With(a.by.Fields).Path(&a.authority)
}

var archivals = kv.NewTable(&Schema, "project/archival", (*archival).fields, func(a archival) path.Path { return a.project }, kv.Resident)

// archivalsCovering returns the archive marks of a project and its ancestors, nearest first. Its few reads from
// memory are not charged as work, because formats before 5 had no marks and did not make them.
func archivalsCovering(r kv.Reader, p path.Path) (marks []archival) {
	kv.MeterOf(r).Uncounted(func() {
		for at := p; tree.IsProject(at); at = at.Parent() {
			if mark, ok := archivals.Get(r, at); ok {
				marks = append(marks, mark)
			}
		}
	})
	return marks
}

// IsArchived reports whether a project or one of its ancestors is archived.
func IsArchived(r kv.Reader, p path.Path) bool { return len(archivalsCovering(r, p)) > 0 }

// CheckNotArchived returns a fault if the project is archived, so that nothing new may start in it.
func CheckNotArchived(r kv.Reader, p path.Path) error {
	if !IsArchived(r, p) {
		return nil
	}
	refusal := fault.Conflict.New("%s is archived: nothing can be started in it or added to it until it is unarchived", p)
	return admission.Archived.Refuse(r, p, refusal.With("path", string(p)))
}

// authorityOver returns the highest path at or above p, up to /project, that the caller administers, or else p.
func authorityOver(tx *command.Tx, p path.Path) path.Path {
	if CallerIn(tx, &tx.Caller, p, tx.Time).superuser {
		return tree.Projects
	}
	isAdmin := acl.MayOne(tx, &tx.Caller, tx.Time, command.Admin)
	for above := range p.Ancestors() {
		if tree.Projects.Covers(above) && isAdmin(above) {
			return above
		}
	}
	return p
}

// checkAuthority refuses to unarchive or remove p if the caller has less authority than the archiver had.
func (a *archival) checkAuthority(tx *command.Tx, p path.Path) error {
	if authorityOver(tx, p).Covers(a.authority) {
		return nil
	}
	who := "the manager of a project above it"
	if a.authority == tree.Projects {
		who = "an administrator of all projects"
	}
	return fault.Denied.New("%s was archived by %s: ask them to unarchive or remove it", p, who).With("path", string(p))
}

// setArchived archives or unarchives a project. Archiving it again can raise the mark's authority, but never
// lowers it.
func setArchived(tx *command.Tx, p path.Path, archived bool) error {
	if !archived {
		return unarchive(tx, p)
	}
	authority := authorityOver(tx, p)
	earlier, exists := archivals.Get(tx, p)
	if !exists || !earlier.authority.Covers(authority) {
		archivals.Put(tx.Tx, archival{project: p, at: tx.Time, by: tree.RefTo(tx, tx.Caller.Principal), authority: authority})
	}
	return nil
}

func unarchive(tx *command.Tx, p path.Path) error {
	if IsArchived(tx, p.Parent()) {
		return fault.Conflict.New("a project above %s is archived: unarchive that first", p).With("path", string(p))
	}
	mark, exists := archivals.Get(tx, p)
	if !exists {
		return nil
	}
	if err := mark.checkAuthority(tx, p); err != nil {
		return err
	}
	archivals.Delete(tx.Tx, p)
	for _, h := range tx.Hooks {
		if h.UnarchiveProject != nil {
			h.UnarchiveProject(tx, p)
		}
	}
	return nil
}

// removeArchival deletes the mark of a project that is being removed. It requires the authority to
// unarchive, because a manager could otherwise remove the project and create it again.
func removeArchival(tx *command.Tx, p path.Path) error {
	for _, mark := range archivalsCovering(tx, p) {
		if err := mark.checkAuthority(tx, p); err != nil {
			return err
		}
		if mark.project == p {
			archivals.Delete(tx.Tx, p)
		}
	}
	return nil
}

// describeArchival adds the nearest archive mark, if any, to a project's description.
func describeArchival(r kv.Reader, names *acl.Names, p path.Path, shown *pb.ProjectDescription) {
	marks := archivalsCovering(r, p)
	if len(marks) == 0 {
		return
	}
	nearest := marks[0]
	shown.ArchivedUnixNanos = nearest.at
	shown.ArchivedBy = past.Author(r, names, nearest.by)
	if nearest.project != p {
		shown.ArchivedWith = names.Of(nearest.project)
	}
}
