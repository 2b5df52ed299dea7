package project_test

import (
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func TestInvitingAgainKeepsTheLastDay(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 10})
	m.Clause("/", command.View)
	prof, tutor, guest := m.Principal("/user/prof"), m.Principal("/user/tutor"), m.Principal("/user/guest")
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: course, Manager: "/user/prof"})
	june, july, august := m.Position().Time+10*calendar.Day, m.Position().Time+20*calendar.Day, m.Position().Time+25*calendar.Day
	fsmtest.Must(prof, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: "/user/tutor", Deputy: new(true), EndUnixNanos: &august})
	wantEnd := func(what string, inviter *fsmtest.Client, asked, want int64) {
		t.Helper()
		if err := inviteAndAccept(inviter, guest, course, asked); err != nil {
			t.Fatal(err)
		}
		m.View(func(v *command.ReadView) {
			if got := project.MembershipEnd(v, "/user/guest", course); got != want {
				t.Errorf("%s: the membership ends at %d, want %d", what, got, want)
			}
		})
	}

	// The first invitation is from before the upgrade.
	fsmtest.Must(prof, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{{Address: "guest@example.org", EndUnixNanos: june}}})
	m.Upgrade()
	wantEnd("before accepting", prof, 0, june)
	wantEnd("after accepting", prof, 0, june)
	wantEnd("by a deputy who has an end", tutor, 0, june)
	wantEnd("with a later date", tutor, july, july)
}

func TestRestoreKeepsTheLastDayOfAnInvitation(t *testing.T) {
	t.Parallel()
	m, prof, _ := newCourse(t)
	invite := func(end int64) {
		fsmtest.Must(prof, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{{Address: "guest@example.org", EndUnixNanos: end}}})
	}
	invite(0)
	backup, end := m.Save(), m.Position().Time+10*calendar.Day
	invite(end)
	m.Restore(backup)
	open, err := fsmtest.Ask(prof, project.Invitations, &pb.InvitationsRequest{Project: course})
	if len(open.GetInvitations()) != 1 || open.Invitations[0].EndUnixNanos != end {
		t.Errorf("got %v (%v), want one invitation that ends at %d", open, err, end)
	}
}
