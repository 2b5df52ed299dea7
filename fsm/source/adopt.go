package source

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A grant is a role or a project membership. An identity source revokes only the grants that are listed in a link,
// the record that ties a principal to an account at a source. A source adopts a grant that an import or an admin
// gave by adding the grant to its link, and from then on manages the grant as its own.

const (
	// adoptFormat is the first format in which a source adopts grants.
	adoptFormat = 6
	// clearEndFormat is the first format in which every adopted grant loses its end date.
	clearEndFormat = 7
)

// adoptImported reports whether the source adopts a membership that the principal already has from a project
// import. Adoption makes the result the same whether the import ran before or after a sync.
func (r *reconciler) adoptImported(target path.Path) bool {
	if r.tx.Format < adoptFormat || !project.IsImportedMember(r.tx, r.Principal, target) {
		return false
	}
	if !r.did("adopt "+string(target)+" (imported)", r.checkMayRevoke(target)) {
		return false
	}
	if r.tx.Format >= clearEndFormat {
		r.clearEnd(target)
	} else if project.IsTemporaryMember(r.tx, r.Principal, target) {
		r.clearMembershipEnd(target)
	}
	return true
}

// adoptHandedOver adopts the grants that an administrator has handed over to the LDAP source.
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
		if !r.did(action, r.checkMayRevoke(target.Path)) {
			continue
		}
		r.link.grants = append(slices.Clip(r.link.grants), target)
		if r.tx.Format >= clearEndFormat && slices.Contains(r.user.Grants, name) {
			r.clearEnd(target.Path)
		}
	}
}

// clearEnd removes the end date of an adopted membership or role. Otherwise the membership would expire and cancel
// the member's jobs, only for the next sync to add the member again.
func (r *reconciler) clearEnd(target path.Path) {
	if tree.IsProject(target) {
		if project.MembershipEnd(r.tx, r.Principal, target) != 0 {
			r.clearMembershipEnd(target)
		}
		return
	}
	role := r.applied(target)
	if role.End == 0 {
		return
	}
	permanent := &pb.Annotation{
		Tag: tagRole, Unique: role.Unique, StartUnixNanos: role.Start,
		Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: string(target)}},
	}
	replace := &pb.Annotate{Path: string(r.Principal), Annotation: permanent, IfVersion: -1}
	r.did("remove the end date of "+string(target), change(r.tx, &pb.Change{Change: &pb.Change_Annotate{Annotate: replace}}))
}

func (r *reconciler) clearMembershipEnd(target path.Path) {
	req := &pb.ChangeMemberRequest{Project: string(target), Principal: string(r.Principal), EndUnixNanos: new(int64(0))}
	r.did("remove the last day in "+string(target), perform(r.tx, project.ChangeMember, req))
}

// checkMayRevoke checks that the source has permission to revoke a grant. A source must not adopt a grant that it
// could never revoke.
func (r *reconciler) checkMayRevoke(target path.Path) error {
	need := command.Need{Operation: command.ApplyRole, Path: target}
	if tree.IsProject(target) {
		need.Operation = command.Admin
	}
	return acl.Allow(r.tx, &r.tx.Caller, r.tx.Time, []command.Need{need})
}
