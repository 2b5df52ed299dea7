package source_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (s *site) loginStatus(reader *fsmtest.Client, p path.Path) *pb.LoginStatus {
	s.t.Helper()
	shown, err := fsmtest.Ask(reader, acl.ShowPrincipal, &pb.ShowPrincipalRequest{Principal: string(p)})
	if err != nil {
		s.t.Fatal(err)
	}
	return shown.Login
}

func (s *site) wantDisabling(reader *fsmtest.Client, p path.Path, want *pb.Disabling) {
	s.t.Helper()
	if want != nil {
		s.View(func(v *command.ReadView) { want.UnixNanos = identity.DisabledAt(v, p) })
	}
	if diff := cmp.Diff(want, s.loginStatus(reader, p).Disabling, protocmp.Transform()); diff != "" {
		s.t.Errorf("the disabling of %s (-want +got):\n%s", p, diff)
	}
}

func (s *site) renameNode(p, name string) {
	s.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}})
}

func TestLoginStatusSaysWhoDisabledAUser(t *testing.T) {
	s := newSite(t)
	s.put(ldap())
	s.want(&statev1.SourceUser{})
	if got := s.loginStatus(s.Operator, rosa); got.Directory != "uni" || len(got.Sources) != 1 || !got.ResetRevokesLogins {
		t.Errorf("got %v, want a user of the directory uni", got)
	}
	s.wantDisabling(s.Operator, rosa, nil)
	s.want(&statev1.SourceUser{Locked: true, Expired: true}, "disabled")
	s.wantDisabling(s.Operator, rosa, &pb.Disabling{Source: "uni", Reason: "expired in the directory"})
	backup := s.Save()

	desk := s.Principal("/user/desk", "/role/cloudadmin")
	fsmtest.Must(desk, identity.Disable, &pb.DisableRequest{Principal: string(rosa), Reason: "phished"})
	s.wantDisabling(s.Operator, rosa, &pb.Disabling{By: "/user/desk", Reason: "phished"})
	s.renameNode("/user/desk", "dee")
	s.renameNode(string(rosa), "rose")
	s.wantDisabling(s.Operator, "/user/uni/rose", &pb.Disabling{By: "/user/dee", Reason: "phished"})
	s.Remove("/user/dee")
	if got := s.loginStatus(s.Operator, "/user/uni/rose").Disabling.By; !strings.HasSuffix(got, " (removed)") {
		t.Errorf("got %q, want a removed user", got)
	}

	// The restore keeps the later disabling, to which the backup's reason does not belong.
	s.Restore(backup)
	s.wantDisabling(s.Operator, rosa, &pb.Disabling{})
	fsmtest.Must(s.Operator, identity.Enable, &pb.EnableRequest{Principal: string(rosa)})
	s.wantDisabling(s.Operator, rosa, nil)

	fsmtest.Must(s.Operator, identity.Disable, &pb.DisableRequest{Principal: string(rosa), EndUnixNanos: new(s.Position().Time + calendar.Day)})
	s.Wait(2 * calendar.Day)
	s.Leaf("/user/later")
	s.wantDisabling(s.Operator, rosa, &pb.Disabling{Reason: "its last day has passed"})
}

func TestADirectoryIsNamedForADisablingOfFormat8(t *testing.T) {
	s := &site{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(s.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 8})
	config := ldap()
	config.By = ""
	s.put(config)
	s.want(&statev1.SourceUser{})
	s.want(&statev1.SourceUser{Gone: true}, "disabled")
	s.Upgrade()
	s.wantDisabling(s.Operator, rosa, &pb.Disabling{Source: "uni"})
}

func TestLoginStatusIsOnlyForAdministrators(t *testing.T) {
	s := newSite(t)
	s.put(ldap())
	s.want(&statev1.SourceUser{})
	const zoe = "/user/unit/zoe"
	s.Leaf(zoe)
	head := s.Principal("/user/head", "/role/cloudadmin")
	secret := s.Principal("/user/secret/sam", "/role/cloudadmin", "/role/staff")
	s.Clause("/user/secret", command.View, "/role/staff")
	s.Clause("/user/uni", command.Admin, "/role/staff")
	for _, p := range []string{zoe, string(rosa)} {
		fsmtest.Must(secret, identity.Disable, &pb.DisableRequest{Principal: p, Reason: "ask /user/secret/sam"})
	}
	s.wantDisabling(head, zoe, &pb.Disabling{By: "/user/~hidden", Reason: "ask /user/~hidden"})
	if got := s.loginStatus(head, rosa); got != nil {
		t.Errorf("the administrator of another unit sees %v", got)
	}
	if got, err := fsmtest.Ask(head, identity.ShowPassword, &pb.PasswordRequest{Principal: string(rosa)}); !errors.Is(err, fault.Denied) {
		t.Errorf("the administrator of another unit gets %v, %v; want a denial", got, err)
	}
}

func TestTheLockoutOfADirectorysUserIsShown(t *testing.T) {
	for _, remembered := range []bool{false, true} {
		s := newSite(t)
		s.put(ldap())
		s.want(&statev1.SourceUser{})
		for range 5 {
			fsmtest.Must(s.Cluster, identity.RecordLogin, &statev1.RecordLoginRequest{Principal: string(rosa), Remembered: remembered, Failure: "wrong password"})
		}
		got, err := fsmtest.Ask(s.Operator, identity.ShowPassword, &pb.PasswordRequest{Principal: string(rosa)})
		if err != nil || got.FailedLogins != 5 || got.LockedUntilUnixNanos <= s.Position().Time {
			t.Errorf("remembered device: %t: got %v, %v; want 5 failures and a lockout", remembered, got, err)
		}
	}
}

func TestWhichSourcesAdmitTheInvited(t *testing.T) {
	for _, c := range []struct {
		config *pb.SourceConfig
		want   bool
	}{
		{ldap(), false},
		{&pb.SourceConfig{Kind: source.SAML}, true},
		{&pb.SourceConfig{Kind: source.SAML, NoGuests: true}, false},
		{&pb.SourceConfig{Kind: source.SAML, NoGuests: true, Create: true}, true},
	} {
		s := newSite(t)
		c.config.Name, c.config.Into = "uni", "/user/uni"
		s.put(c.config)
		s.View(func(v *command.ReadView) {
			if got := source.All(v)[0].AdmitsInvited(); got != c.want {
				t.Errorf("%v: got %t, want %t", c.config, got, c.want)
			}
		})
	}
}
