package source_test

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
)

func (s *site) wantMeaning(typed, want path.Path) {
	s.t.Helper()
	s.View(func(v *command.ReadView) {
		if got := source.ForLogin(v, typed); got != want {
			s.t.Errorf("the login %s: got %s, want %s", typed, got, want)
		}
	})
}

func TestBareNameWithoutLDAP(t *testing.T) {
	const bare = "/user/rosa"
	r := &realm{site: newSite(t)}
	r.putProvider(issuer, "")
	r.wantLogin(account("1", "rosa"), rosa)
	r.wantMeaning(bare, bare) // she chose her name

	r.Leaf("/user/staff/rosa")
	r.Leaf("/user/guests/rosa")
	r.wantMeaning(bare, "/user/staff/rosa")
	r.wantMeaning("/user/other/rosa", "/user/other/rosa")
	r.Restore(r.Save())
	r.wantMeaning(bare, "/user/staff/rosa")
	r.Leaf(bare)
	r.wantMeaning(bare, bare)
}

func TestBareNameWithLDAP(t *testing.T) {
	const bare = "/user/rosa"
	r := newRealm(t, "")
	r.Leaf("/user/staff/rosa")
	r.wantMeaning(bare, bare) // the directory may get such a user at any time
	r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa"}, rosa)
	r.wantMeaning(bare, rosa)
}
