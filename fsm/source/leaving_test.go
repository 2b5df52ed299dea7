package source_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// sharedSite has a directory and two providers, which all know rosa.
type sharedSite struct {
	*site
	versions map[string]uint64
	logins   int
}

func newSharedSite(t *testing.T) *sharedSite {
	s := &sharedSite{site: newSite(t), versions: make(map[string]uint64)}
	directory := ldap()
	directory.Roles = []string{"{r}=/role/{r}"}
	s.add(directory)
	for _, name := range []string{"sso", "fed"} {
		s.add(&pb.SourceConfig{
			Name: name, Kind: source.OpenID, Url: "https://" + name, Client: "app", Into: "/user/uni", By: "/workload/uni",
			Create: true, Link: "upn", DisableAfterSeconds: 100,
		})
	}
	return s
}

func (s *sharedSite) add(c *pb.SourceConfig) {
	s.put(c)
	s.versions[c.Name] = s.version
}

// report tells the cluster what a source says about rosa: at a sync, or at a login.
func (s *sharedSite) report(name string, user *statev1.SourceUser) error {
	user.Id, user.Name = name+" 1", "rosa"
	if name == "uni" {
		s.version = s.versions[name]
		return s.update(user)
	}
	user.LinkValues = []string{"rosa"}
	s.logins++
	_, err := fsmtest.Do(s.Cluster, source.AcceptLogin, &statev1.AcceptSourceLoginRequest{
		Source: name, Version: s.versions[name], Id: name, ExpiresUnixNanos: s.Position().Time + calendar.Second + int64(s.logins), User: user,
	})
	return err
}

func (s *sharedSite) mustReport(name string, user *statev1.SourceUser) {
	s.t.Helper()
	if err := s.report(name, user); err != nil {
		s.t.Fatal(err)
	}
}

func (s *sharedSite) isStaff() (is bool) {
	s.View(func(v *command.ReadView) {
		is = slices.ContainsFunc(identity.Applied(v, rosa), func(r identity.AppliedRole) bool { return r.Role == "/role/staff" })
	})
	return is
}

func staffIf(asserted bool) *statev1.SourceUser {
	if asserted {
		return &statev1.SourceUser{Grants: []string{"/role/staff"}}
	}
	return &statev1.SourceUser{}
}

// TestGrantOfSeveralSources compares with a model: a grant lasts while some source asserts it, unless the
// directory has withdrawn it.
func TestGrantOfSeveralSources(t *testing.T) {
	s := newSharedSite(t)
	names := []string{"uni", "sso", "fed"}
	rapid.Check(t, func(t *rapid.T) {
		for _, name := range names {
			s.mustReport(name, staffIf(false))
		}
		defer s.Remove(rosa)
		asserts := make(map[string]bool)
		withdrawn := false
		for range 30 {
			name, now := rapid.SampledFrom(names).Draw(t, "source"), rapid.Bool().Draw(t, "asserts")
			s.mustReport(name, staffIf(now))
			if name == "uni" && (now || asserts[name]) {
				withdrawn = !now
			}
			asserts[name] = now
			if withdrawn {
				clear(asserts)
			}
			if got, want := s.isStaff(), asserts["uni"] || asserts["sso"] || asserts["fed"]; got != want {
				t.Fatalf("rosa has the role: %t, want %t", got, want)
			}
		}
	})
}

func TestDirectoryWithoutTheMappingWithdrawsNothing(t *testing.T) {
	s := newSharedSite(t)
	s.mustReport("uni", staffIf(true))
	s.mustReport("sso", staffIf(true))
	s.add(ldap())
	if s.mustReport("uni", staffIf(false)); !s.isStaff() {
		t.Error("rosa lost the role that her provider asserts")
	}
}

func TestExclusiveDirectoryWithdrawsWhatItNeverGave(t *testing.T) {
	s := newSharedSite(t)
	withdrawal := &statev1.SourceUser{Withdrawn: []string{"/role/staff"}}
	s.mustReport("uni", staffIf(false))
	s.mustReport("sso", staffIf(true))
	s.mustReport("uni", withdrawal)
	if s.mustReport("sso", staffIf(true)); s.isStaff() {
		t.Error("rosa has the role that the directory withdrew")
	}
	s.Annotate(rosa, fsmtest.AppliedRole("/role/staff"))
	if s.mustReport("uni", withdrawal); !s.isStaff() {
		t.Error("rosa lost a role that was given by hand")
	}
}

// wantAfter lets time pass, looks for idle users, and checks whether rosa is disabled.
func (s *sharedSite) wantAfter(seconds int64, want bool) {
	s.t.Helper()
	s.Wait(seconds * calendar.Second)
	fsmtest.Must(s.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "sso", Version: s.versions["sso"], Idle: []string{string(rosa)}})
	s.View(func(v *command.ReadView) {
		if got := identity.Disabled(v, rosa); got != want {
			s.t.Fatalf("rosa is disabled: %t, want %t", got, want)
		}
	})
}

func TestIdleUserOfAProvider(t *testing.T) {
	s := newSharedSite(t)
	s.mustReport("sso", staffIf(false))
	s.wantAfter(90, false)
	s.mustReport("sso", staffIf(false))
	s.wantAfter(90, false)
	s.wantAfter(20, true)
	s.mustReport("sso", staffIf(false))
	s.wantAfter(0, false)

	// An admin who enables her starts the time again, and one who disables her is not overruled.
	s.wantAfter(110, true)
	fsmtest.Must(s.Operator, identity.Enable, &pb.EnableRequest{Principal: string(rosa)})
	s.wantAfter(0, false)
	s.wantAfter(110, true)
	fsmtest.Must(s.Operator, identity.Disable, &pb.DisableRequest{Principal: string(rosa)})
	if s.report("sso", staffIf(false)) == nil {
		t.Fatal("a login enabled a user whom an admin had disabled")
	}
}

func TestIdleTimeRestartsWhenAnAdminUndoesADisable(t *testing.T) {
	s := newSharedSite(t)
	s.mustReport("sso", staffIf(false))
	s.wantAfter(10, false)
	fsmtest.Must(s.Operator, identity.Disable, &pb.DisableRequest{Principal: string(rosa)})
	s.wantAfter(200, true)
	fsmtest.Must(s.Operator, identity.Enable, &pb.EnableRequest{Principal: string(rosa)})
	s.wantAfter(0, false)
	s.wantAfter(90, false)
	s.wantAfter(20, true)
}

func TestDirectoryTakesOverAnIdleUser(t *testing.T) {
	s := newSharedSite(t)
	s.mustReport("sso", staffIf(false))
	s.wantAfter(110, true)
	s.mustReport("uni", &statev1.SourceUser{Locked: true})
	if s.report("sso", staffIf(false)) == nil {
		t.Fatal("a login enabled a user whom the directory has locked")
	}
	s.mustReport("uni", staffIf(false))
	s.wantAfter(1000, false)
	s.wantAfter(1000, false)
}

func TestAgeOfABackupDisablesNobody(t *testing.T) {
	s := newSharedSite(t)
	s.mustReport("sso", staffIf(false))
	backup := s.Save()
	s.wantAfter(90, false)
	s.mustReport("sso", staffIf(false))
	s.Restore(backup)
	s.wantAfter(50, false)
	s.wantAfter(60, true)

	s.Restore(backup)
	s.wantAfter(0, true)
	s.mustReport("sso", staffIf(false))
	s.wantAfter(0, false)
}
