package machinetest

import (
	"fmt"
	"testing"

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
