package machinetest

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// TestFinishedDeviceLoginsLeaveRoom: many users log in from one login node, but one user cannot use up
// the cluster's limit from there.
func TestFinishedDeviceLoginsLeaveRoom(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	codes := 0
	logIn := func(user *fsmtest.Client) error {
		codes++
		code := fmt.Sprint(codes)
		_, err := fsmtest.Do(m.Cluster, identity.RecordAskedLogin, &statev1.RecordAskedLoginRequest{Code: code, Source: "login1"})
		if err == nil {
			fsmtest.Must(user, identity.AnswerLogin, &pb.AnswerLoginRequest{Code: code})
		}
		return err
	}
	for i := range 100 {
		if err := logIn(m.Principal(path.Path(fmt.Sprint("/user/u", i)))); err != nil {
			t.Fatalf("user %d: %v", i, err)
		}
	}
	greedy, logins := m.Principal("/user/greedy"), 0
	for logins < 100 && logIn(greedy) == nil {
		logins++
	}
	if want := 2 * identity.MaxAskedBySource; logins != want {
		t.Errorf("one user logged in %d times, want %d", logins, want)
	}
}

func TestEndingLoginsDeniesTheDevicesThatWereJustApproved(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	for _, name := range []string{"ann", "bo"} {
		hash := sha256.Sum256([]byte(name + ".secret"))
		fsmtest.Must(m.Cluster, identity.RecordAskedLogin, &statev1.RecordAskedLoginRequest{Code: name, Secret: hash[:]})
		fsmtest.Must(m.Principal(path.Path("/user/"+name)), identity.AnswerLogin, &pb.AnswerLoginRequest{Code: name})
	}
	fsmtest.Must(m.Operator, identity.Revoke, &pb.RevokeRequest{Principal: "/user/ann", LoginsOnly: true})
	m.View(func(v *command.ReadView) {
		for name, wantDenied := range map[string]bool{"ann": true, "bo": false} {
			if login, ok := identity.AskedLoginOf(v, name+".secret"); !ok || login.Denied != wantDenied {
				t.Errorf("%s: got %+v (found: %t), want denied: %t", name, login, ok, wantDenied)
			}
		}
	})
}
