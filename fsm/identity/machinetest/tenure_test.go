package machinetest

import (
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
)

func TestCertificateDoesNotPassToANewcomer(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	rename := func(p, name string) {
		m.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}})
	}
	wantValid := func(what string, issued int64, want bool) {
		t.Helper()
		m.View(func(v *command.ReadView) {
			caller := command.Caller{Principal: "/user/js", Method: command.ByCertificate, Issued: issued - 60*calendar.Second}
			if err := identity.CheckCredential(v, &caller, v.Time); (err == nil) != want {
				t.Errorf("%s: got %v, want valid: %t", what, err, want)
			}
		})
	}
	m.Principal("/user/js")
	hers := m.Position().Time
	m.Wait(calendar.Day)
	rename("/user/js", "left")
	rename("/user/left", "js")
	wantValid("hers, after a rename was undone", hers, false)
	rename("/user/js", "left")
	m.Principal("/user/js")
	wantValid("hers, after the path was reused", hers, false)
	wantValid("the newcomer's", m.Position().Time, true)
}
