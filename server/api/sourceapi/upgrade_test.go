package sourceapi

import (
	"fmt"
	"testing"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/idp"
)

// providerSite has an OpenID provider that omits email_verified, through which rosa has logged in.
type providerSite struct {
	*fsmtest.Machine
	t *testing.T
}

const rosaPath = "/user/uni/rosa"

var unverifiedRosa = idp.User{ID: "https://sso 1", Name: "rosa", UnverifiedEmail: "rosa@example.org"}

func providerRecord() *statev1.RecordSourceRequest {
	return &statev1.RecordSourceRequest{Source: &pb.SourceConfig{
		Name: "sso", Kind: source.OpenID, Url: "https://sso", Client: "app", Into: "/user/uni", Create: true,
	}}
}

func newProviderSite(t *testing.T, format uint32) providerSite {
	s := providerSite{fsmtest.New(t), t}
	s.raiseTo(format)
	fsmtest.Must(s.Operator, source.Record, providerRecord())
	// Formats 3 and 4 could not mark an address as unverified.
	s.wantLogin(idp.User{ID: unverifiedRosa.ID, Name: "rosa", Email: unverifiedRosa.UnverifiedEmail}, true)
	return s
}

func (s providerSite) raiseTo(format uint32) {
	fsmtest.Must(s.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
}

func (s providerSite) wantLogin(account idp.User, want bool) {
	s.t.Helper()
	at := s.Position()
	req := &statev1.AcceptSourceLoginRequest{Source: "sso", Id: fmt.Sprint(at.Index), ExpiresUnixNanos: at.Time + int64(time.Hour)}
	s.View(func(v *command.ReadView) {
		stored := &source.All(v)[0]
		plan, err := newPlanner(v, loaded{Source: stored, config: stored.Config(v)})
		if err != nil {
			s.t.Fatal(err)
		}
		req.Version, req.User = stored.Version, plan.convert(account)
	})
	_, err := fsmtest.Do(s.Cluster, source.AcceptLogin, req)
	if (err == nil) != want {
		s.t.Errorf("login of %+v: got %v, want success: %t", account, err, want)
	}
}

func (s providerSite) wantPasswords(when string, want bool) {
	s.t.Helper()
	s.View(func(v *command.ReadView) {
		got := command.FindLoginPolicy(v, v.Hooks, rosaPath).ManagedBy == ""
		if got != want {
			s.t.Errorf("%s: local passwords work: got %t, want %t", when, got, want)
		}
	})
}

func (s providerSite) wantAddress(want string, wantUnverified bool) {
	s.t.Helper()
	s.View(func(v *command.ReadView) {
		name, got := notify.ContactOf(v, rosaPath, v.Time)
		_, unverified := source.UnverifiedContact(v, rosaPath, name, got)
		if got != want || unverified != wantUnverified {
			s.t.Errorf("format %d: got %q, unverified %t; want %q, %t", system.CurrentFormat(v), got, unverified, want, wantUnverified)
		}
	})
}

func TestPasswordsOfFormat3LastUntilAnAdminDecides(t *testing.T) {
	for name, decide := range map[string]func(*statev1.RecordSourceRequest){
		"ended":         func(r *statev1.RecordSourceRequest) { r.EndLocalPasswords = true },
		"asked for":     func(r *statev1.RecordSourceRequest) { r.Source.LocalPasswords = true },
		"second factor": func(r *statev1.RecordSourceRequest) { r.Source.RequireTwoFactor = true },
	} {
		t.Run(name, func(t *testing.T) {
			s := newProviderSite(t, 3)
			backup := s.Save()
			s.Upgrade()
			s.wantPasswords("upgraded", true)
			s.Restore(backup)
			s.wantPasswords("restored", true)
			if !fsmtest.Must(s.Operator, source.Record, providerRecord()).KeptLocalPasswords {
				t.Error("the put does not say that it kept the passwords")
			}
			s.wantPasswords("put again", true)

			decision := providerRecord()
			decide(decision)
			fsmtest.Must(s.Operator, source.Record, decision)
			s.wantPasswords("decided", decision.Source.LocalPasswords)
			replacement := providerRecord()
			replacement.Replace = true
			fsmtest.Must(s.Operator, source.Record, replacement)
			s.wantPasswords("put after the decision", false)
			s.Restore(backup)
			s.wantPasswords("restored after the decision", false)
		})
	}
}

func TestPasswordsThatFormat4EndedStayEnded(t *testing.T) {
	s := newProviderSite(t, 3)
	backup := s.Save()
	s.raiseTo(4)
	s.Upgrade()
	s.wantPasswords("upgraded", false)
	s.Restore(backup)
	s.wantPasswords("restored", false)
}

func TestAnAddressOfFormat3IsMarkedAtTheNextLogin(t *testing.T) {
	s := newProviderSite(t, 3)
	s.Upgrade()
	s.wantAddress("rosa@example.org", false)
	s.wantLogin(unverifiedRosa, true)
	s.wantAddress("rosa@example.org", true)
	s.wantLogin(idp.User{ID: unverifiedRosa.ID, Name: "rosa", Email: "rosa@example.org"}, true)
	s.wantAddress("rosa@example.org", false)
}

func TestAnUnverifiedAddressNamesOnlyNewUsersOfAnOlderSource(t *testing.T) {
	for _, format := range []uint32{3, 4} {
		s := newProviderSite(t, format)
		s.Upgrade()
		s.Leaf("/user/uni/boss@example.org")
		s.wantLogin(idp.User{ID: "https://sso 2", UnverifiedName: "boss@example.org", UnverifiedEmail: "boss@example.org"}, false)
		for range 2 {
			s.wantLogin(idp.User{ID: "https://sso 3", UnverifiedName: "bo@example.org", UnverifiedEmail: "bo@example.org"}, format == 3)
		}
	}
}
