package project_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const student = "/user/student"

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func annotating(at string, a *pb.Annotation) *pb.ChangeRequest {
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: at, Annotation: a, IfVersion: -1}}}}}
}

func inviteAndAccept(inviter, guest *fsmtest.Client, p string, end int64) error {
	const address = "guest@example.org"
	if _, err := fsmtest.Do(inviter, project.AddMembers, &pb.AddMembersRequest{Project: p, Members: []*pb.NewMember{{Address: address, EndUnixNanos: end}}}); err != nil {
		return err
	}
	id, _ := fsmtest.Ask(inviter, project.OwnInvitation, &pb.InvitationLinkRequest{Project: p, Address: address})
	_, err := fsmtest.Do(guest, project.RecordAcceptance, &statev1.InvitationId{Id: id.Id})
	return err
}

// The model: whatever a tutor and the people whom he lets in do, none of them has anything after his last
// day. In half of the histories he works alone at first, and gets his end date only later.
func TestNothingOutlastsADeputy(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	projects := []string{course, course + "/a", course + "/a/b"}
	places := append([]string{"/drive/course/data"}, projects...)
	group := []string{student, "/user/friend", "/user/other"}
	succeeded := make(map[int]bool)
	const kinds = 9
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		m, prof, tutor := newCourse(t)
		clients := map[string]*fsmtest.Client{student: tutor, group[1]: m.Principal("/user/friend"), group[2]: m.Principal("/user/other")}
		last := m.Position().Time + 10*calendar.Day
		step := func(kind int, by, whom, p string) {
			c, end := clients[by], pick(random, 0, last-calendar.Day, last, last+1)
			var err error
			switch kind {
			case 0:
				_, err = fsmtest.Do(c, project.Create, &pb.CreateProjectRequest{Path: p, Manager: whom, Members: []string{by}})
			case 1:
				_, err = fsmtest.Do(c, project.AddMember, &pb.AddMemberRequest{Project: p, Principal: whom, EndUnixNanos: end})
			case 2:
				_, err = fsmtest.Do(c, project.AddMembers, &pb.AddMembersRequest{Project: p, Members: []*pb.NewMember{{Principal: whom, EndUnixNanos: end}}})
			case 3:
				_, err = fsmtest.Do(c, project.ChangeMember, &pb.ChangeMemberRequest{Project: p, Principal: whom, Deputy: pick(random, nil, new(true), new(false)), EndUnixNanos: pick(random, nil, &end)})
			case 4:
				_, err = fsmtest.Do(c, project.Change, &pb.ChangeProjectRequest{Path: p, Manager: whom})
			case 5:
				_, err = fsmtest.Do(c, project.RemoveMember, &pb.RemoveMemberRequest{Project: p, Principal: whom})
			case 6:
				_, err = fsmtest.Do(c, project.GiveRole, &pb.GiveRoleRequest{Project: p, Principal: whom, Role: "developer"})
			case 7:
				err = inviteAndAccept(c, clients[whom], p, end)
			case 8:
				everyone := &pb.Clause{Operation: pick(random, "View", "Read", "Spend"), EndWidens: true}
				clause := &pb.Annotation{Tag: pick(random, "clause", "allow"), EndUnixNanos: end, Content: &pb.Annotation_Clause{Clause: everyone}}
				_, err = fsmtest.Do(c, acl.Change, annotating(pick(random, places...), clause))
			}
			if err == nil {
				succeeded[kind] = true
			}
		}
		fsmtest.Must(prof, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: student, Deputy: new(true)})
		if random.IntN(2) == 0 {
			fsmtest.Must(prof, project.Create, &pb.CreateProjectRequest{Path: projects[1], Manager: "/user/prof"})
		}
		for range 12 * (seed % 2) {
			step(pick(random, 0, 1, 2, 3, 4, 5, 7), student, student, pick(random, projects[1:]...))
		}
		fsmtest.Must(prof, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: student, EndUnixNanos: &last})
		for range 60 {
			step(random.IntN(kinds), pick(random, student, pick(random, group...)), pick(random, group...), pick(random, projects...))
		}
		m.Wait(11 * calendar.Day)
		m.Apply()
		for _, who := range group {
			m.View(func(v *command.ReadView) {
				if roles := identity.HeldRoles(v, path.Path(who), v.Time); len(roles) > 0 {
					t.Fatalf("seed %d: %s keeps %v", seed, who, roles)
				}
			})
		}
		for _, p := range places {
			if permits(m, student, command.View, path.Path(p)) || permits(m, "/user/prof", command.Spend, path.Path(p)) {
				t.Fatalf("seed %d: a clause of the tutor on %s is still in force", seed, p)
			}
			if shown, err := fsmtest.Ask(prof, project.Describe, &pb.DescribeProjectRequest{Path: p}); err == nil && shown.Manager != "/user/prof" {
				t.Fatalf("seed %d: %s has the manager %q, want the professor", seed, p, shown.Manager)
			}
		}
	}
	if len(succeeded) != kinds {
		t.Errorf("only the steps %v ever succeeded", succeeded)
	}
}

func TestConfirmedManagerOutlastsHerOffice(t *testing.T) {
	t.Parallel()
	m, prof, tutor := newCourse(t)
	standIn := m.Principal("/user/stand-in")
	last := m.Position().Time + calendar.Day
	for _, deputy := range []string{student, "/user/stand-in"} {
		fsmtest.Must(prof, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: deputy, Deputy: new(true), EndUnixNanos: &last})
	}
	for _, name := range []string{"/confirmed", "/confirmed/below", "/other"} {
		fsmtest.Must(tutor, project.Create, &pb.CreateProjectRequest{Path: course + name, Manager: student})
	}
	fsmtest.Must(prof, project.Change, &pb.ChangeProjectRequest{Path: course + "/confirmed", Manager: student})
	confirmOther := &pb.ChangeProjectRequest{Path: course + "/other", Manager: student}
	fsmtest.Must(tutor, project.Change, confirmOther)
	if _, err := fsmtest.Do(standIn, project.Change, confirmOther); fault.KindOf(err) != fault.Conflict {
		t.Errorf("a deputy with an end date confirms: got %v, want a conflict", err)
	}
	m.Wait(2 * calendar.Day)
	m.Apply()
	for name, want := range map[string]string{"/confirmed": student, "/confirmed/below": student, "/other": "/user/prof"} {
		shown, err := fsmtest.Ask(prof, project.Describe, &pb.DescribeProjectRequest{Path: course + name})
		if shown.GetManager() != want {
			t.Errorf("%s has the manager %q, want %s (%v)", name, shown.GetManager(), want, err)
		}
	}
}

func TestRolesPayersAndCertificatesEndWithTheirGrantor(t *testing.T) {
	t.Parallel()
	m, prof, tutor := newCourse(t)
	last := m.Position().Time + calendar.Day
	fsmtest.Must(prof, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: student, Deputy: new(true), EndUnixNanos: &last})
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "SU"})
	fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/grant", Asset: "SU"})
	m.Directory("/resource")
	m.Clause("/account/grant", command.Spend, "/role/in/course/+manager")
	m.Clause("/user", command.Admin, "/role/in/course/+manager", "/role/admin")
	m.Clause("/role", command.ApplyRole, "/role/in/course/+manager", "/role/admin")
	m.Leaf("/role/data")
	role := func(name path.Path, end int64) *pb.Annotation {
		a := fsmtest.AppliedRole(name)
		a.EndUnixNanos = end
		return a
	}
	standIn := m.Principal("/user/stand-in")
	m.Annotate("/user/stand-in", role("/role/admin", last))
	for _, end := range []int64{last + calendar.Day, last} {
		_, given := fsmtest.Do(tutor, acl.Change, annotating("/user/prof", role("/role/data", end)))
		_, taken := fsmtest.Do(standIn, acl.Change, annotating("/user/stand-in", role("/role/data", end)))
		_, pays := fsmtest.Do(tutor, project.SetPayer, &pb.SetPayerRequest{Project: course, Accounts: []string{"/account/grant"}, Resources: []string{"/resource"}, EndUnixNanos: end})
		seconds := (end-m.Position().Time)/calendar.Second - 60
		_, issued := fsmtest.Do(tutor, project.IssueCertificate, &pb.IssueCertificateRequest{Project: course, Principal: "/user/prof", Request: []byte("request"), LifetimeSeconds: seconds})
		for i, err := range []error{given, taken, pays, issued} {
			if end == last && err != nil || end > last && fault.KindOf(err) != fault.Conflict {
				t.Errorf("grant %d, %d ns beyond the end: %v", i, end-last, err)
			}
		}
	}
}

func TestTemporaryAdministratorKeepsNothing(t *testing.T) {
	t.Parallel()
	m, _, standIn := newCourse(t)
	last := m.Position().Time + calendar.Day
	until := func(name path.Path, end int64) *pb.Annotation {
		a := fsmtest.AppliedRole(name)
		a.EndUnixNanos = end
		return a
	}
	m.Principal("/user/friend")
	m.Leaf("/role/data")
	m.Clause("/user", command.Admin, "/role/cloudadmin")
	m.Clause("/role", command.ApplyRole, "/role/cloudadmin")
	m.Annotate(student, until("/role/cloudadmin", last))

	_, created := fsmtest.Do(standIn, project.Create, &pb.CreateProjectRequest{Path: course + "/own", Manager: student})
	_, joined := fsmtest.Do(standIn, project.AddMember, &pb.AddMemberRequest{Project: course, Principal: student})
	_, listed := fsmtest.Do(standIn, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{{Principal: student}}})
	_, deputized := fsmtest.Do(standIn, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: student, Deputy: new(true)})
	_, appointed := fsmtest.Do(standIn, project.Change, &pb.ChangeProjectRequest{Path: course, Manager: student})
	_, passedOn := fsmtest.Do(standIn, acl.Change, annotating("/user/friend", until("/role/cloudadmin", 0)))
	invited := inviteAndAccept(standIn, standIn, course, 0)
	fsmtest.Must(standIn, project.AddMember, &pb.AddMemberRequest{Project: course, Principal: student, EndUnixNanos: last})
	_, extended := fsmtest.Do(standIn, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{{Principal: student, EndUnixNanos: last + 1}}})
	for i, err := range []error{created, joined, listed, deputized, appointed, passedOn, invited, extended} {
		if fault.KindOf(err) != fault.Conflict {
			t.Errorf("grant %d: got %v, want a conflict", i, err)
		}
	}

	// The office's work for other people lasts.
	fsmtest.Must(standIn, project.Create, &pb.CreateProjectRequest{Path: course + "/other", Manager: "/user/friend"})
	fsmtest.Must(standIn, acl.Change, annotating("/user/friend", until("/role/data", 0)))
}

func TestReviewsShowTheTermsOfTheirTime(t *testing.T) {
	t.Parallel()
	m, prof, guest := newCourse(t)
	end := m.Position().Time + 5*calendar.Day
	if err := inviteAndAccept(prof, guest, course, end); err != nil {
		t.Fatal(err)
	}
	asGuest := m.Position().Time
	m.Wait(calendar.Day)
	fsmtest.Must(prof, project.ChangeMember, &pb.ChangeMemberRequest{Project: course, Principal: student, Deputy: new(true), EndUnixNanos: new(end + 1)})
	asDeputy := m.Position().Time
	m.Wait(calendar.Day)
	fsmtest.Must(m.Operator, identity.Disable, &pb.DisableRequest{Principal: student})
	listed, _ := fsmtest.Ask(prof, project.Members, &pb.ProjectMembersRequest{Project: course, Member: student})
	if one := listed.Members[0]; !one.Disabled || one.InvitedBy != "/user/prof" {
		t.Errorf("got the member %v, want a disabled guest of the professor", one)
	}
	m.Wait(10 * calendar.Day)
	m.Apply()

	type terms struct {
		End     int64
		Inviter string
		Deputy  bool
	}
	for at, want := range map[int64][]terms{
		asGuest:  {{end, "/user/prof", false}},
		asDeputy: {{end + 1, "", true}, {end + 1, "/user/prof", false}},
	} {
		res, err := fsmtest.Ask(m.Operator, history.Review, &pb.AccessReviewRequest{Path: course, Period: &pb.HistoryPeriod{FromUnixNanos: at}})
		var got []terms
		for _, row := range res.GetRows() {
			if row.Principal == student && row.Path == course {
				got = append(got, terms{row.Grant.EndUnixNanos, row.Grant.InvitedBy, row.Grant.Deputy})
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("at %d: %v (-want +got):\n%s", at, err, diff)
		}
	}
}

func TestMembersDoNotSeeEachOthersCaps(t *testing.T) {
	t.Parallel()
	m, prof, capped := newCourse(t)
	other := m.Principal("/user/other")
	fsmtest.Must(prof, project.AddMembers, &pb.AddMembersRequest{Project: course, Members: []*pb.NewMember{{Principal: student}, {Principal: "/user/other"}}})
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "SU", Scale: 2})
	fsmtest.Must(prof, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: course, Amount: "11.11", Asset: "SU"})
	for _, asset := range []string{"SU", "SU", "EUR"} { // changed, repeated and refused
		_, _ = fsmtest.Do(prof, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: course, Member: student, Amount: "77.77", Asset: asset})
	}
	fsmtest.Must(prof, billing.RemoveMemberCap, &pb.RemoveMemberCapRequest{Project: course, Member: student})
	for i, reader := range []*fsmtest.Client{prof, capped, other} {
		res, err := fsmtest.Ask(reader, ledger.Audit, &pb.AuditRequest{Account: course, All: true})
		shows := func(amount string) bool {
			return slices.ContainsFunc(res.GetLines(), func(l *pb.AuditLine) bool { return strings.Contains(l.String(), amount) })
		}
		if !shows("11.11") || shows("77.77") != (reader != other) {
			t.Errorf("reader %d sees the default: %t, and the exception: %t (%v)", i, shows("11.11"), shows("77.77"), err)
		}
	}
}
