package source

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A source adopts a grant by listing it in its link, as if it had given it.

// adoptFormat is the first format in which a source adopts grants.
const adoptFormat = 6

// adoptImported reports whether the source adopts a grant that it asserts, and that the principal already has.
// The result of an import then does not depend on whether it came before or after a sync.
func (r *reconciler) adoptImported(target path.Path) bool {
	if r.tx.Format < adoptFormat || !project.IsImportedMember(r.tx, r.Principal, target) {
		return false
	}
	if !r.did("adopt "+string(target)+" (imported)", r.checkMayRevoke(target)) {
		return false
	}
	// An end date would cancel the member's jobs, only for the next sync to add the member again.
	if project.IsTemporaryMember(r.tx, r.Principal, target) {
		req := &pb.ChangeMemberRequest{Project: string(target), Principal: string(r.Principal), EndUnixNanos: new(int64(0))}
		r.did("remove the last day in "+string(target), perform(r.tx, project.ChangeMember, req))
	}
	return true
}

// adoptHandedOver adopts the grants that an administrator hands to the directory.
func (r *reconciler) adoptHandedOver() {
	for _, name := range r.user.Adopted {
		target := tree.RefTo(r.tx, path.Path(name))
		if lists(r.link.grants, target) || r.applied(target.Path) == nil {
			continue
		}
		action := "adopt " + name
		if r.user.HandedOverBy != "" {
			action += " (handed over by " + r.user.HandedOverBy + ")"
		}
		if r.did(action, r.checkMayRevoke(target.Path)) {
			r.link.grants = append(slices.Clip(r.link.grants), target)
		}
	}
}

// checkMayRevoke keeps a source from adopting a grant that it could never end.
func (r *reconciler) checkMayRevoke(target path.Path) error {
	need := command.Need{Operation: command.ApplyRole, Path: target}
	if tree.IsProject(target) {
		need.Operation = command.Admin
	}
	return acl.Allow(r.tx, &r.tx.Caller, r.tx.Time, []command.Need{need})
}
