package source_test

import (
	"fmt"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/source"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const guestGina path.Path = "/user/sso-guests/gina"

func guestProvider() *pb.SourceConfig {
	return &pb.SourceConfig{Name: "sso", Kind: source.OpenID, Url: "https://sso", Client: "app", Into: "/user/uni", Link: "number"}
}

// loginInvited logs in with a new invitation, and returns the account's principal, or "" if it is refused.
func (s *site) loginInvited(subject, name string) (principal path.Path) {
	s.t.Helper()
	address := fmt.Sprint(s.Position().Index, "@example.com")
	fsmtest.Must(s.Operator, project.AddMembers, &pb.AddMembersRequest{Project: "/project/physics", Members: []*pb.NewMember{{Address: address}}})
	invitation, err := fsmtest.Ask(s.Operator, project.OwnInvitation, &pb.InvitationLinkRequest{Project: "/project/physics", Address: address})
	if err != nil {
		s.t.Fatal(err)
	}
	var provider *source.Source
	s.View(func(v *command.ReadView) { provider, _ = source.Find(v, "sso") })
	user := &statev1.SourceUser{Id: "https://sso " + subject, Name: name, Email: address, LinkValues: []string{subject}, Grants: []string{"/role/staff"}}
	_, err = fsmtest.Do(s.Cluster, source.AcceptLogin, &statev1.AcceptSourceLoginRequest{
		Source: "sso", Version: provider.Version, Id: address, ExpiresUnixNanos: s.Position().Time + calendar.Day, User: user, Invitation: invitation.Id,
	})
	if err != nil {
		s.t.Log(err)
		return ""
	}
	s.View(func(v *command.ReadView) { principal = provider.Principal(v, user.Id) })
	return principal
}

func (s *site) wantInvited(subject, name string, want path.Path) {
	s.t.Helper()
	if got := s.loginInvited(subject, name); got != want {
		s.t.Fatalf("account %s, named %s: got %q, want %q", subject, name, got, want)
	}
}

func (s *site) wantGuestDisabled() {
	s.t.Helper()
	s.View(func(v *command.ReadView) {
		if !identity.Disabled(v, guestGina) {
			s.t.Errorf("%s is enabled, want it disabled", guestGina)
		}
	})
}

func TestGuestIsKeptApart(t *testing.T) {
	for _, workload := range []string{"", "/workload/uni", "/workload/limited"} {
		s := newSite(t)
		s.Principal("/workload/limited")
		c := guestProvider()
		c.By, c.DisableAfterSeconds = workload, 3600
		s.put(c)
		s.wantInvited("1", "gina", guestGina)
		s.wantInvited("1", "renamed", guestGina)
		s.wantInvited("2", "Gina", "")
		s.wantInvited("9", "hal", "/user/sso-guests/hal")
		s.View(func(v *command.ReadView) {
			if roles, texts := identity.Applied(v, guestGina), tree.Texts(v, guestGina); len(roles) != 0 || len(texts) != 1 {
				t.Errorf("workload %q: got %v and %v, want only an address", workload, roles, texts)
			}
		})

		fsmtest.Must(s.Operator, source.Unlink, &pb.UnlinkSourceRequest{Name: "sso", Principal: string(guestGina)})
		s.wantInvited("2", "gina", guestGina)
		fsmtest.Must(s.Operator, source.Link, &pb.LinkSourceRequest{Name: "sso", Accounts: []*pb.SourceAccount{{Principal: string(guestGina), Account: "3"}}})
		s.wantInvited("3", "other", guestGina)

		s.Wait(calendar.Day)
		fsmtest.Must(s.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "sso", Version: s.version, Idle: []string{string(guestGina)}})
		s.wantGuestDisabled()
		s.wantInvited("3", "other", guestGina)
	}
}

func TestGuestJoinsTheDirectory(t *testing.T) {
	s := newSite(t)
	s.put(guestProvider())
	directory := ldap()
	directory.Link = "employeeNumber"
	s.put(directory)
	s.wantInvited("17", "gina", guestGina)
	fsmtest.Must(s.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: string(guestGina), Name: "gina"})
	entry := &statev1.SourceUser{Id: "entry", Name: "gina", UnixName: "gina", LinkValues: []string{"17"}}
	if err := s.update(entry); err != nil {
		t.Fatal(err)
	}
	s.wantInvited("17", "gina", "/user/uni/gina")
	s.wantGuestDisabled()
	if err := s.update(entry); err != nil {
		t.Fatal(err)
	}
	s.View(func(v *command.ReadView) {
		if got := identity.ByUnixName(v, "gina"); got != "/user/uni/gina" {
			t.Errorf("the Unix name belongs to %q, want the directory's user", got)
		}
	})
}

func TestGuestsEnterAHandMadeDirectoryOnlyIfItIsMarked(t *testing.T) {
	s := newSite(t)
	s.put(guestProvider())
	s.Directory(guestGina.Parent())
	s.wantInvited("1", "gina", "")
	s.Annotate(guestGina.Parent(), &pb.Annotation{Tag: "guests-of", Content: &pb.Annotation_Text{Text: "sso"}})
	s.wantInvited("1", "gina", guestGina)
}

func TestRepeatedPutNeverStartsToAdmitGuests(t *testing.T) {
	s := &site{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(s.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 4})
	s.Leaf("/user/boss")
	s.createProject()
	s.put(guestProvider())
	s.Upgrade()
	s.put(guestProvider())
	s.wantInvited("1", "gina", "")

	fsmtest.Must(s.Operator, source.Record, &statev1.RecordSourceRequest{Source: guestProvider(), AdmitGuests: true})
	s.put(guestProvider())
	s.wantInvited("1", "gina", guestGina)

	closed := guestProvider()
	closed.NoGuests = true
	s.put(closed)
	s.put(guestProvider())
	s.wantInvited("2", "hal", "")
}
