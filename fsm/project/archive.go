package project

import (
	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/internal/admission"
	"acquired/fsm/internal/past"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// archival marks a project as archived. Archiving writes nothing else: each domain looks for the mark before it
// starts something. So it costs the same for any project, and undoing it cannot lose or revive anything.
type archival struct {
	project path.Path
	at      int64
	by      tree.Ref
	// authority is the highest path that the caller administered. Nobody below it can undo the decision.
	authority path.Path
}

func (a *archival) fields(f kv.Fields) kv.Fields {
	return f.Path(&a.project).Int(&a.at).With(a.by.Fields).Path(&a.authority)
}

var archivals = kv.NewTable(&Schema, "project/archival", (*archival).fields, func(a archival) path.Path { return a.project }, kv.Resident)

// archivalsOver returns the marks of a project and of those above it, the nearest first. These few reads from
// memory do not count as work, because the formats before 5, which have no marks, did not make them.
func archivalsOver(r kv.Reader, p path.Path) (marks []archival) {
	kv.MeterOf(r).Uncounted(func() {
		for at := p; tree.IsProject(at); at = at.Parent() {
			if mark, ok := archivals.Get(r, at); ok {
				marks = append(marks, mark)
			}
		}
	})
	return marks
}

// IsArchived reports whether a project, or one above it, is archived.
func IsArchived(r kv.Reader, p path.Path) bool { return len(archivalsOver(r, p)) > 0 }

// CheckNotArchived returns the refusal for starting something in an archived project, or nil.
func CheckNotArchived(r kv.Reader, p path.Path) error {
	if !IsArchived(r, p) {
		return nil
	}
	refusal := fault.Conflict.New("%s is archived: nothing can be started in it or added to it until it is unarchived", p)
	return admission.Archived.Refuse(r, p, refusal.With("path", string(p)))
}

// authorityOver returns the highest path that an administrator of a project administers, up to /project.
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

// checkAuthority refuses to unarchive or remove p for a caller who ranks below the one who archived it.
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
// unarchive, or a manager could remove the project and create it again.
func removeArchival(tx *command.Tx, p path.Path) error {
	for _, mark := range archivalsOver(tx, p) {
		if err := mark.checkAuthority(tx, p); err != nil {
			return err
		}
		if mark.project == p {
			archivals.Delete(tx.Tx, p)
		}
	}
	return nil
}

func describeArchival(r kv.Reader, told *acl.Names, p path.Path, shown *pb.ProjectDescription) {
	marks := archivalsOver(r, p)
	if len(marks) == 0 {
		return
	}
	nearest := marks[0]
	shown.ArchivedUnixNanos = nearest.at
	shown.ArchivedBy = past.Author(r, told, nearest.by)
	if nearest.project != p {
		shown.ArchivedWith = told.Of(nearest.project)
	}
}
