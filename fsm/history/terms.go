package history

import (
	"cmp"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// addTerms adds the terms of a project membership to the description of a project role: its end date, whether the
// holder is a deputy (has the manager's role without being the manager), and who invited the holder.
func addTerms(grant *pb.RoleGrant, v *kv.PastView, holder, role path.Path) {
	if !tree.ProjectRoles.Covers(role) || grant.EndUnixNanos != 0 {
		return
	}
	grant.EndUnixNanos, grant.Deputy = project.TermsOf(v, holder, role)
	// The author of an accepted invitation is the inviter. Before format 5 it was the guest, so the inviter is
	// unknown.
	if origin := grant.Granted; origin.Command == project.RecordAcceptance.Name && origin.By != grant.AppliedTo {
		grant.InvitedBy = cmp.Or(origin.ByNow, origin.By)
	}
}
