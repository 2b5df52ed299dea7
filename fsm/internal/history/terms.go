package history

import (
	"cmp"

	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// addTerms adds what a membership says about the grant of a project's role.
func addTerms(grant *pb.RoleGrant, v *kv.PastView, holder, role path.Path) {
	if !tree.ProjectRoles.Covers(role) || grant.EndUnixNanos != 0 {
		return
	}
	grant.EndUnixNanos, grant.Deputy = project.TermsOf(v, holder, role)
	// Before format 5, an acceptance was attributed to the guest.
	if origin := grant.Granted; origin.Command == project.RecordAcceptance.Name && origin.By != grant.AppliedTo {
		grant.InvitedBy = cmp.Or(origin.ByNow, origin.By)
	}
}
