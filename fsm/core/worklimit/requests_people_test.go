package worklimit_test

import (
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/erasure"
	"acquired/fsm/notify"
	"acquired/fsm/people"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// peopleRequests adds and invites the largest class, each of whom gets a mail.
func peopleRequests(w *world) {
	const course = physics + "/course"
	prepare(w, operator, notify.RecordMailServer, &statev1.RecordMailServerRequest{Address: "localhost:25", From: "hpc@example.org"})
	students := w.createAll("/user/class/s", w.most(project.MaxNamed))
	addressOf := func(student string) string { return strings.TrimPrefix(student, "/user/class/") + "@example.org" }
	for _, student := range students {
		prepare(w, operator, notify.SetContact, &pb.SetContactRequest{Principal: student, Email: new(addressOf(student))})
	}
	prepare(w, operator, project.Create, &pb.CreateProjectRequest{Path: course, Manager: mia})
	end := w.now + 100*calendar.Day
	fits(w, "the most members", member, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: each(students, func(student string) *pb.NewMember {
		return &pb.NewMember{Principal: student, EndUnixNanos: end}
	})})
	fits(w, "the most invitations", member, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: each(students, func(student string) *pb.NewMember {
		return &pb.NewMember{Address: "guest." + addressOf(student), EndUnixNanos: end}
	})})
	fits(w, "the most members, with mail", member, project.Create, &pb.CreateProjectRequest{Path: course + "2", Manager: mia, Members: students})
	simple(w, member, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: students[0], Deputy: new(true)})
	simple(w, member, project.RevokeInvitation, &pb.RevokeInvitationRequest{Project: course, Address: "guest." + addressOf(students[0])})

	prepare(w, operator, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{{Address: "mia@example.org"}}})
	invitation := mustAskAs(w, operator, project.OwnInvitation, &pb.InvitationLinkRequest{Project: course, Address: "mia@example.org"})
	simple(w, member, project.RecordAcceptance, invitation)
	fits(w, "with end dates and invitations", member, project.Remove, &pb.RemoveProjectRequest{Path: course})

	terms := fits(w, "the longest", operator, people.SetTerms, &pb.SetTermsRequest{Text: strings.Repeat("t", 64<<10)})
	simple(w, member, people.AcceptTerms, &pb.AcceptTermsRequest{Version: terms.GetVersion()})

	fits(w, "one of a class", administrator, erasure.RecordExport, &pb.ExportPersonRequest{User: "/user/class/s0"})
	fits(w, "one of a class", administrator, erasure.Erase, &pb.ErasePersonRequest{Id: w.nodeID("/user/class/s0")})
	w.wait("a user is erased", 0)
}
