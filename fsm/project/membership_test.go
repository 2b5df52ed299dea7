package project_test

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const course = "/project/course"

// newCourse has a project that /user/prof manages, and a drive in it.
func newCourse(t *testing.T) (m *fsmtest.Machine, prof, student *fsmtest.Client) {
	m = fsmtest.New(t)
	m.Upgrade()
	m.Clause("/", command.View)
	m.Directory("/project")
	prof, student = m.Principal("/user/prof"), m.Principal("/user/student")
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: course, Manager: "/user/prof"})
	fsmtest.Must(m.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}})
	fsmtest.Must(m.Operator, drive.Create, &pb.CreateDriveRequest{Path: "/drive/course/data"})
	return m, prof, student
}

func permits(m *fsmtest.Machine, who path.Path, o command.Operation, p path.Path) (allowed bool) {
	m.View(func(v *command.ReadView) { allowed = acl.Permits(v, v.Time, who, o, p) })
	return allowed
}

func TestADeputyManagesWhatWasThereBefore(t *testing.T) {
	t.Parallel()
	m, prof, _ := newCourse(t)
	for _, deputy := range []bool{true, false} {
		fsmtest.Must(prof, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: "/user/student", Deputy: &deputy})
		if got := permits(m, "/user/student", command.Admin, "/drive/course/data"); got != deputy {
			t.Errorf("deputy %t: administers the drive: %t", deputy, got)
		}
		m.View(func(v *command.ReadView) {
			if got := slices.Contains(notify.Manager(v, course), "/user/student"); got != deputy {
				t.Errorf("deputy %t: gets the manager's mail and is free of the cap: %t", deputy, got)
			}
		})
	}
}

func TestADeputyCannotOutstayTheEnd(t *testing.T) {
	t.Parallel()
	m, prof, deputy := newCourse(t)
	end := m.Position().Time + calendar.Day
	fsmtest.Must(prof, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: "/user/student", Deputy: new(true), EndUnixNanos: &end})
	_, cleared := fsmtest.Do(deputy, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: "/user/student", EndUnixNanos: new(int64(0))})
	_, appointed := fsmtest.Do(deputy, project.Change, &pb.ChangeProjectRequest{Path: course, Manager: "/user/student"})
	class := fsmtest.Must(prof, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{{Principal: "/user/student", EndUnixNanos: end + calendar.Day}}})
	if fault.KindOf(cleared) != fault.Conflict || fault.KindOf(appointed) != fault.Conflict || class.Extended != 0 {
		t.Errorf("clearing the end: %v; becoming the manager: %v; a later class: %v", cleared, appointed, class)
	}
}

func TestAnEndHoldsEverywhereAndAfterARestore(t *testing.T) {
	t.Parallel()
	m, prof, student := newCourse(t)
	fsmtest.Must(prof, project.AddMember, &pb.AddMemberRequest{Project: course, Principal: "/user/student", EndUnixNanos: m.Position().Time + calendar.Day})
	if !permits(m, "/user/student", command.Read, "/drive/course/data") {
		t.Fatal("the member cannot read the drive")
	}
	backup := m.Save()
	m.Wait(2 * calendar.Day)
	for _, when := range []string{"after the end", "after a restore"} {
		m.Apply()
		m.View(func(v *command.ReadView) {
			if members := slices.Collect(project.MembersOf(v, course)); len(members) != 1 {
				t.Errorf("%s, Slurm is told of the members %v", when, members)
			}
		})
		if _, err := fsmtest.Ask(student, project.Describe, &pb.DescribeProjectRequest{Path: course}); err == nil || permits(m, "/user/student", command.Read, "/drive/course/data") {
			t.Errorf("%s, the student still has access", when)
		}
		m.Restore(backup)
	}
}

func TestAnInvitationGivesNothingByAddressAndWorksOnce(t *testing.T) {
	t.Parallel()
	m, prof, student := newCourse(t)
	const address = "student@example.org"
	invite := func() *statev1.InvitationId {
		fsmtest.Must(prof, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{{Address: address}}})
		id, err := fsmtest.Ask(prof, project.OwnInvitation, &pb.InvitationLinkRequest{Project: course, Address: "Student@Example.org"})
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	wantRefused := func(when string, id *statev1.InvitationId) {
		t.Helper()
		if _, err := fsmtest.Do(student, project.RecordAcceptance, id); fault.KindOf(err) != fault.NotFound {
			t.Errorf("accepting %s: %v, want not found", when, err)
		}
	}
	id := invite()
	fsmtest.Must(m.Operator, notify.SetContact, &pb.SetContactRequest{Principal: "/user/student", Email: new(address)})
	if permits(m, "/user/student", command.View, course) {
		t.Error("the address alone gave access")
	}
	backup := m.Save()
	fsmtest.Must(student, project.RecordAcceptance, id)
	m.Restore(backup)
	wantRefused("again after a restore", id)

	id = invite()
	fsmtest.Must(prof, project.AddMember, &pb.AddMemberRequest{Project: course, Principal: "/user/student"})
	fsmtest.Must(prof, project.RemoveMember, &pb.RemoveMemberRequest{Project: course, Principal: "/user/student"})
	wantRefused("after being removed", id)
}

func TestAReplacedManagerIsTold(t *testing.T) {
	t.Parallel()
	m, _, student := newCourse(t)
	notifytest.Record(m)
	for range 2 {
		fsmtest.Must(m.Operator, project.Change, &pb.ChangeProjectRequest{Path: course, Manager: "/user/student"})
	}
	fsmtest.Must(student, project.Change, &pb.ChangeProjectRequest{Path: course, Manager: "/user/prof"})
	events := slices.DeleteFunc(notifytest.Events(m), func(e notify.Event) bool { return e.Type != notify.ManagerReplaced })
	if len(events) != 1 || !slices.Equal(events[0].To, []path.Path{"/user/prof"}) {
		t.Errorf("got %v, want one event for prof, and none for the student who handed over", events)
	}
}

func TestAClassIsAddedWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	m, prof, _ := newCourse(t)
	notifytest.Record(m)
	student := &pb.NewMember{Principal: "/user/student"}
	for _, bad := range []*pb.NewMember{
		{}, student, {Principal: "/user/nobody"}, {Address: "no address"}, {Address: "a@example.org", EndUnixNanos: 1}, {Principal: "/user/prof", Address: "a@example.org"},
	} {
		before := m.Hash()
		if _, err := fsmtest.Do(prof, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{student, bad}}); err == nil || m.Hash() != before {
			t.Errorf("a class with %v: %v, want a refusal that changes nothing", bad, err)
		}
	}
	res := fsmtest.Must(prof, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{student, {Principal: "/user/prof"}}})
	events := notifytest.Events(m)
	if res.Added != 1 || res.Unchanged != 1 || len(events) != 1 || !slices.Equal(events[0].To, []path.Path{"/user/student"}) {
		t.Errorf("got %v and the events %v, want one new member who is welcomed", res, events)
	}
}

func TestInvitationsHaveDailyLimits(t *testing.T) {
	t.Parallel()
	m, prof, _ := newCourse(t)
	const lab, guest = course + "/lab", "guest@example.org"
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: "/user/prof"})
	invite := func(by *fsmtest.Client, to string, want fault.Kind, addresses ...string) {
		t.Helper()
		req := &pb.AddMembersRequest{Project: to}
		for _, address := range addresses {
			req.Members = append(req.Members, &pb.NewMember{Address: address})
		}
		if _, err := fsmtest.Do(by, project.AddMembers, req); (err == nil) != (want == "") || err != nil && fault.KindOf(err) != want {
			t.Fatalf("inviting %s and %d more: got %v, want %q", addresses[0], len(addresses)-1, err, want)
		}
	}
	for range 10 {
		invite(prof, course, "", guest)
		fsmtest.Must(prof, project.RevokeInvitation, &pb.RevokeInvitationRequest{Project: course, Address: guest})
	}
	invite(prof, lab, fault.Exhausted, "Guest@example.org")

	var class []string
	for i := range 995 {
		class = append(class, fmt.Sprint("student", i, "@example.org"))
	}
	invite(prof, course, "", class...)
	invite(prof, lab, "", class...)
	invite(prof, lab, "", class[0]) // it is not mailed again
	invite(prof, lab, fault.Exhausted, "other@example.org")
	invite(m.Operator, lab, "", "other@example.org")
	m.Wait(calendar.Day)
	invite(prof, lab, "", guest)
}
