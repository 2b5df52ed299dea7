package machinetest

import (
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const aliceUser = "/user/team/alice"

// hashed gives alice a password.
func hashed(t *testing.T, m *fsmtest.Machine) {
	t.Helper()
	fsmtest.Must(m.As(certificate(m, aliceUser)), identity.RecordPassword, &statev1.RecordPasswordRequest{Principal: aliceUser, Hash: []byte("hash"), Seed: 7})
}

// TestCodesAreTakenOnce: each code of the app and each recovery code counts once, and no code
// that is older than one that was taken.
func TestCodesAreTakenOnce(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	id := strings.Repeat("0a", 16)
	set := &statev1.RecordCodesRequest{Principal: aliceUser, Id: id, Seed: 7, Step: 100}
	if _, err := fsmtest.Do(m.As(certificate(m, aliceUser)), identity.RecordCodes, set); fault.KindOf(err) != fault.Conflict {
		t.Errorf("codes without a password: %v", err)
	}
	hashed(t, m)
	fsmtest.Must(m.As(certificate(m, aliceUser)), identity.RecordCodes, set)
	for _, test := range []struct {
		step     uint64
		recovery uint32
		ok       bool
	}{
		{100, 0, false}, {101, 0, true}, {101, 0, false}, {99, 0, false}, {103, 0, true}, {102, 0, false},
		{0, 1, true}, {0, 1, false}, {0, 10, true}, {0, 11, false}, {104, 0, true},
	} {
		_, err := fsmtest.Do(m.Cluster, identity.TakeCode, &statev1.TakeCodeRequest{Principal: aliceUser, Id: id, Step: test.step, Recovery: test.recovery})
		if (err == nil) != test.ok {
			t.Errorf("step %d, recovery code %d: %v, want it taken: %t", test.step, test.recovery, err, test.ok)
		}
	}
	res, err := fsmtest.Ask(m.Operator, identity.ShowPassword, &pb.PasswordRequest{Principal: aliceUser})
	if err != nil || !res.Codes || res.RecoveryCodes != identity.RecoveryCodes-2 {
		t.Errorf("alice has %v, %v", res, err)
	}
	if _, err := fsmtest.Do(m.Operator, identity.TakeCode, &statev1.TakeCodeRequest{Principal: aliceUser, Id: id, Step: 200}); fault.KindOf(err) != fault.Denied {
		t.Errorf("an operator takes a code: %v", err)
	}
}

// TestRememberedDevices: 20 at most, for 30 days, until they are forgotten or the password changes.
func TestRememberedDevices(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	remember := func(ids ...string) {
		t.Helper()
		for _, id := range ids {
			fsmtest.Must(m.Cluster, identity.TakeCode, &statev1.TakeCodeRequest{Principal: aliceUser, Device: id, Label: "of " + id})
		}
	}
	want := func(when string, ids ...string) {
		t.Helper()
		res, err := fsmtest.Ask(m.Operator, identity.ShowPassword, &pb.PasswordRequest{Principal: aliceUser})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, one := range res.Devices {
			got = append(got, strings.TrimPrefix(one.Label, "of "))
		}
		if !slices.Equal(got, ids) {
			t.Errorf("%s alice has the devices %v, want %v", when, got, ids)
		}
	}
	hashed(t, m)
	remember("lost")
	for range identity.MaxDevices - 2 {
		remember("old")
	}
	remember("a", "b")
	want("with one too many", append(slices.Repeat([]string{"old"}, identity.MaxDevices-2), "a", "b")...)
	m.Wait(identity.DeviceNanos)
	remember("c", "d")
	want("after 30 days", "c", "d")
	fsmtest.Must(m.Operator, identity.RemovePassword, &pb.RemovePasswordRequest{Principal: aliceUser, Device: "c"})
	want("without c", "d")
	if _, err := fsmtest.Do(m.Operator, identity.RemovePassword, &pb.RemovePasswordRequest{Principal: aliceUser, Device: "c"}); fault.KindOf(err) != fault.NotFound {
		t.Errorf("c is forgotten twice: %v", err)
	}
	fsmtest.Must(m.Operator, identity.Revoke, &pb.RevokeRequest{Principal: aliceUser})
	want("after a revocation")
	remember("e")
	want("with a new one", "e")
	hashed(t, m)
	want("with another password")
}

// TestPasswordGoesWithItsPrincipal to a new name, and not to the next of the old one.
func TestPasswordGoesWithItsPrincipal(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	hashed(t, m)
	has := func(principal string, want bool) {
		t.Helper()
		m.View(func(v *command.ReadView) {
			if _, ok := identity.PasswordOf(v, path.Path("/user/team/"+principal)); ok != want {
				t.Errorf("%s has a password: %t, want %t", principal, ok, want)
			}
		})
	}
	has("alice", true)
	m.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: aliceUser, Name: "alicia"}}})
	has("alice", false)
	has("alicia", true)
	m.Remove("/user/team/alicia")
	m.Leaf("/user/team/alicia")
	has("alicia", false)
}

// TestAskedLogins: who is asked sees who asks, and answers once, within ten minutes.
func TestAskedLogins(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	ask := func(code, source string) error {
		_, err := fsmtest.Do(m.Cluster, identity.RecordAskedLogin, &statev1.RecordAskedLoginRequest{Code: code, Secret: []byte("s"), Label: "laptop", Source: source})
		return err
	}
	alice := m.As(certificate(m, aliceUser))
	answer := func(code string, deny bool) fault.Kind {
		_, err := fsmtest.Do(alice, identity.AnswerLogin, &pb.AnswerLoginRequest{Code: code, Deny: deny})
		if err == nil {
			return ""
		}
		return fault.KindOf(err)
	}
	for _, code := range []string{"A", "B", "C"} {
		if err := ask(code, "here"); err != nil {
			t.Fatal(err)
		}
	}
	if err := ask("A", "there"); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("the same code again: %v", err)
	}
	shown, err := fsmtest.Ask(alice, identity.ShowAskedLogin, &pb.AskedLoginRequest{Code: "A"})
	if err != nil || shown.Label != "laptop" || shown.Source != "here" {
		t.Errorf("alice sees %v, %v", shown, err)
	}
	for _, test := range []struct {
		code string
		deny bool
		want fault.Kind
	}{{"A", false, ""}, {"A", false, fault.Conflict}, {"B", true, ""}, {"B", false, fault.Conflict}, {"none", false, fault.NotFound}} {
		if got := answer(test.code, test.deny); got != test.want {
			t.Errorf("answer %s: %q, want %q", test.code, got, test.want)
		}
	}
	for i := 2; i < identity.MaxAskedBySource; i++ { // the approved one does not count
		if err := ask(string(rune('D'+i)), "here"); err != nil {
			t.Fatal(err)
		}
	}
	if err := ask("one more", "here"); fault.KindOf(err) != fault.Exhausted {
		t.Errorf("one login more than a source may ask for: %v", err)
	}
	if err := ask("elsewhere", "there"); err != nil {
		t.Errorf("from elsewhere: %v", err)
	}
	m.Wait(identity.AskedNanos)
	if got := answer("C", false); got != fault.NotFound {
		t.Errorf("an answer after ten minutes: %q", got)
	}
	if err := ask("one more", "here"); err != nil {
		t.Errorf("after ten minutes: %v", err)
	}
}
