package fsm_test

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/internal/people"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// peopleLog has a class with an end date, a deputy, invitations and terms of use.
var peopleLog = slices.Concat(allocationLog, []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 4}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/student"), create("/user/tutor")}}},
	{project.AddMembers.Name, &pb.AddMembersRequest{Project: "/project/physics", Members: []*pb.NewMember{
		{Principal: "/user/student", EndUnixNanos: 30_000 * calendar.Day}, {Address: "guest@example.org"}, {Address: "typo@example.org"},
	}}},
	{project.ChangeMember.Name, &pb.ChangeMemberRequest{Project: "/project/physics", Principal: "/user/tutor", Deputy: new(true)}},
	{project.RevokeInvitation.Name, &pb.RevokeInvitationRequest{Project: "/project/physics", Address: "typo@example.org"}},
	{people.SetTerms.Name, &pb.SetTermsRequest{Text: "No mining."}},
})
