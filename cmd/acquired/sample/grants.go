package sample

import (
	"acquired/fsm/acl"
	pb "acquired/proto/acquired/v1"
)

// The centre's datasets. Every member can read the first two, and the survey is restricted.
const (
	reanalysis       = "/data/era5"
	glacierInventory = "/data/glacier-inventory"
	householdSurvey  = "/data/household-survey"
)

// planGrants creates the datasets, and grants access to two projects and three people.
func (h *history) planGrants() {
	climate, households := h.group("climate"), h.group("households")
	h.plan(h.daysAgo(40), func() {
		onlyAdminsRead := allow(householdSurvey, "Read", "/role/admin")
		onlyAdminsRead.GetAnnotate().GetAnnotation().GetClause().IsDefault = new(true) // so that grants can pass it
		changes := []*pb.Change{create(reanalysis), create(glacierInventory), create(householdSurvey), onlyAdminsRead}
		do(h.log, admin.path(), acl.Change, &pb.ChangeRequest{Changes: changes})
		do(h.log, admin.path(), acl.Grant,
			permission(reanalysis, "Write", climate.path()),
			permission(glacierInventory, "Write", member.path()),
			permission(householdSurvey, "Read", households.path()),
			permission(householdSurvey, "Write", households.manager.path()))
	})
	h.plan(h.daysAgo(9), func() {
		temporary := permission(householdSurvey, "Read", manager.path())
		temporary.EndUnixNanos = h.month(3).UnixNano()
		do(h.log, admin.path(), acl.Grant, temporary)
	})
}

func permission(path, operation, to string) *pb.GrantPermissionRequest {
	return &pb.GrantPermissionRequest{Path: path, Operations: []string{operation}, To: []string{to}}
}
