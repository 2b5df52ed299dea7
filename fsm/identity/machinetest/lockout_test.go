package machinetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func failLogin(m *fsmtest.Machine, p string) {
	fsmtest.Must(m.Cluster, identity.RecordLogin, &statev1.RecordLoginRequest{Principal: p, Failure: "wrong password", Source: "192.0.2.7"})
}

func lockout(m *fsmtest.Machine, p path.Path, remembered bool) (failed uint32, seconds int64) {
	m.View(func(v *command.ReadView) {
		var until int64
		failed, until = identity.Lockout(v, p, remembered)
		seconds = max(0, until-v.Time) / 1e9
	})
	return failed, seconds
}

func TestLockoutBacksOff(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	want := slices.Concat([]int64{0, 0, 0, 0, 30, 60, 120, 240, 480}, slices.Repeat([]int64{900}, 70))
	for _, p := range []path.Path{aliceUser, "/user/nobody"} {
		var got []int64
		for range want {
			failLogin(m, string(p))
			_, seconds := lockout(m, p, false)
			got = append(got, seconds)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s is locked for %v seconds, want %v", p, got, want)
		}
	}
	if failed, _ := lockout(m, aliceUser, true); failed != 0 {
		t.Errorf("remembered devices have %d failures", failed)
	}
	rename(m, aliceUser, "alicia")
	if _, seconds := lockout(m, "/user/team/alicia", false); seconds == 0 {
		t.Error("a rename lifts the lockout")
	}
}

func TestFailuresAreCleared(t *testing.T) {
	t.Parallel()
	for name, reset := range map[string]func(*fsmtest.Machine){
		"a login": func(m *fsmtest.Machine) {
			fsmtest.Must(m.Cluster, identity.RecordLogin, &statev1.RecordLoginRequest{Principal: bobUser})
		},
		"enable": func(m *fsmtest.Machine) {
			fsmtest.Must(m.Operator, identity.Enable, &pb.EnableRequest{Principal: bobUser})
		},
		"a new password": func(m *fsmtest.Machine) {
			fsmtest.Must(m.Operator, identity.RecordPassword, &statev1.RecordPasswordRequest{Principal: bobUser, Seed: 7})
		},
		"a day":      func(m *fsmtest.Machine) { m.Wait(24 * hour) },
		"a namesake": func(m *fsmtest.Machine) { m.Remove(bobUser); m.Leaf(bobUser) },
	} {
		m := newAdmin(t)
		failLogin(m, bobUser)
		reset(m)
		failLogin(m, bobUser)
		if failed, _ := lockout(m, bobUser, false); failed != 1 {
			t.Errorf("after %s the count is %d, want 1", name, failed)
		}
	}
}

// TestFailuresAreAudited: a flood of unknown names does not hide an attack on a real one.
func TestFailuresAreAudited(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	for i := range 150 {
		failLogin(m, fmt.Sprint("/user/unknown", i))
	}
	failLogin(m, bobUser)
	res, err := fsmtest.Ask(m.Operator, ledger.Audit, &pb.AuditRequest{All: true, Limit: 1000})
	if err != nil {
		t.Fatal(err)
	}
	var unknown, bob int
	for _, line := range res.Lines {
		unknown += strings.Count(line.What, "failed login of an unknown name")
		bob += strings.Count(line.What, "failed login of /user/team/bob from 192.0.2.7")
	}
	if unknown != 100 || bob != 1 {
		t.Errorf("%d lines are about unknown names and %d about bob, want 100 and 1", unknown, bob)
	}
}
