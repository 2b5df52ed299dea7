package person

import (
	"fmt"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// This file describes the side effects of ending a project membership, such as cancelled jobs. The command
// line, the console and directory syncs share this wording.

// DescribeEffects summarizes the side effects of an ended membership in one line. It returns "" if effects is nil.
func DescribeEffects(effects *pb.MembershipEffects) string {
	var parts []string
	switch n := effects.GetCancelledJobs(); {
	case effects.GetMoreJobs() && n == 0:
		parts = append(parts, "any waiting jobs that needed the membership are being cancelled")
	case effects.GetMoreJobs():
		parts = append(parts, fmt.Sprintf("%d or more waiting jobs are being cancelled", n))
	case n == 1:
		parts = append(parts, "1 waiting job is cancelled")
	case n > 1:
		parts = append(parts, fmt.Sprintf("%d waiting jobs are cancelled", n))
	}
	add := func(names []string, one, several string) {
		switch {
		case len(names) == 1:
			parts = append(parts, fmt.Sprintf(one, names[0]))
		case len(names) > 1:
			parts = append(parts, fmt.Sprintf(several, abridge(names)))
		}
	}
	add(effects.GetRevokedRequests(), "request %s is revoked", "requests %s are revoked")
	add(effects.GetLeftSubprojects(), "the self-granted membership of %s has ended", "the self-granted memberships of %s have ended")
	add(effects.GetHandedOver(), "the manager above takes over %s", "the managers above take over %s")
	add(effects.GetKeptSubprojects(),
		"the membership of %s stays, with any role as manager or deputy: check its members",
		"the memberships of %s stay, with any role as manager or deputy: check their members")
	return strings.Join(parts, "; ")
}

// abridge joins the first few names, and counts the rest.
func abridge(names []string) string {
	const shown = 8
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
