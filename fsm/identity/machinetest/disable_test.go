package machinetest

import (
	"slices"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestDisableSuspendsEveryCredential(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	alice, vouched := login(m, command.BySSH, 0), credential(m, bobUser)
	m.View(func(v *command.ReadView) {
		vouched.Method, vouched.Actors = command.ByVouching, identity.ActorsOf(v, &alice)
	})
	callers := map[string]command.Caller{
		"an ssh login": alice, "a password login": login(m, command.ByPassword, 0), "a certificate": certificate(m, aliceUser),
		"an access key": byKey(m, &pb.CreateAccessKeyRequest{}), "a credential that she vouched for": vouched,
	}
	for range 2 {
		fsmtest.Must(m.Operator, identity.Disable, &pb.DisableRequest{Principal: aliceUser})
	}
	for name, caller := range callers {
		wantStanding(t, m, name+" while disabled", caller, false)
	}
	if _, err := fsmtest.Ask(m.Operator, identity.Vouch, &pb.VouchRequest{Subject: aliceUser}); fault.KindOf(err) != fault.Conflict {
		t.Errorf("vouching for a disabled user: %v", err)
	}
	fsmtest.Must(m.Operator, identity.Enable, &pb.EnableRequest{Principal: aliceUser})
	for name, caller := range callers {
		wantStanding(t, m, name+" after enable", caller, true)
	}
	for p, want := range map[string]fault.Kind{aliceUser: fault.Conflict, "/user/team": fault.Conflict, "/user/team/none": fault.NotFound, "/workload/x": fault.Denied} {
		if _, err := fsmtest.Do(m.As(alice), identity.Disable, &pb.DisableRequest{Principal: p}); fault.KindOf(err) != want {
			t.Errorf("alice disables %s: %v, want %s", p, err, want)
		}
	}
}

// listPrincipals returns all principals that the client sees, one page of one after the other.
func listPrincipals(t *testing.T, c *fsmtest.Client, req *pb.PrincipalsRequest) (lines []string) {
	t.Helper()
	for req.Limit = 1; ; {
		res, err := fsmtest.Ask(c, acl.Principals, req)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range res.Principals {
			lines = append(lines, strings.Join(append([]string{p.Path}, p.Credentials...), " "))
		}
		if req.Cursor = res.Cursor; req.Cursor == "" {
			return lines
		}
	}
}

func TestDisabledFollowsThePrincipal(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	want := func(when string, disabled ...string) {
		t.Helper()
		if got := listPrincipals(t, m.Operator, &pb.PrincipalsRequest{Disabled: true}); !slices.Equal(got, disabled) {
			t.Errorf("%s the disabled are %q, want %q", when, got, disabled)
		}
	}
	fsmtest.Must(m.Operator, identity.Disable, &pb.DisableRequest{Principal: bobUser})
	rename(m, "/user/team", "crew")
	m.Leaf(bobUser)
	want("after a rename", "/user/crew/bob password")
	m.Remove("/user/crew/bob")
	m.Leaf("/user/crew/bob")
	want("after a removal")
}

func TestListPrincipals(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	accessKey(m.Operator, "/workload/x")
	for _, test := range []struct {
		by    command.Caller
		under string
		want  []string
	}{
		{operator(m), "/workload", []string{"/workload/x access-key"}},
		{certificate(m, aliceUser), "", []string{aliceUser + " password", bobUser + " password", "/user/team/new", "/workload/x"}},
		{certificate(m, bobUser), "", nil}, // he may View nothing
	} {
		if got := listPrincipals(t, m.As(test.by), &pb.PrincipalsRequest{Under: test.under}); !slices.Equal(got, test.want) {
			t.Errorf("%s sees %q, want %q", test.by.Principal, got, test.want)
		}
	}
}
