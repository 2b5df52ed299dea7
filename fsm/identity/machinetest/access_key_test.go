package machinetest

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// newKeys is newPrincipals with a seed.
func newKeys(t *testing.T) *fsmtest.Machine {
	t.Helper()
	m := newPrincipals(t)
	fsmtest.Must(m.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(m.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte("seed"), RootKey: "root"})
	return m
}

func accessKey(c *fsmtest.Client, principal string) string {
	return fsmtest.Must(c, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: principal}).Id
}

// wantAccessKeys wants the ids to be all keys of the principal, and keys that prove it.
func wantAccessKeys(t *testing.T, m *fsmtest.Machine, principal string, want ...string) {
	t.Helper()
	res, err := fsmtest.Ask(m.Operator, identity.AccessKeys, &pb.AccessKeysRequest{Principal: principal})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, k := range res.Keys {
		got = append(got, k.Id)
	}
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s has the access keys %q, want %q", principal, got, want)
	}
	m.View(func(v *command.ReadView) {
		for _, id := range got {
			if k, ok := identity.AccessKeyNamed(v, id); !ok || string(k.Principal) != principal {
				t.Errorf("key %s proves %+v, %t, want %s", id, k, ok, principal)
			}
		}
	})
}

func TestAccessKeys(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	const alice = "/user/team/alice"
	self := m.As(certificate(m, alice))
	var ids []string
	for range identity.MaxAccessKeys {
		ids = append(ids, accessKey(self, alice))
	}
	if !regexp.MustCompile(`^[A-Z2-7]{20}$`).MatchString(ids[0]) || len(slices.Compact(slices.Sorted(slices.Values(ids)))) != len(ids) {
		t.Errorf("the ids %q are not all of their own, and of 20 letters and digits", ids)
	}
	wantAccessKeys(t, m, alice, ids...)
	create := func(c *fsmtest.Client, principal string, expires int64) func() error {
		return func() error {
			_, err := fsmtest.Do(c, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: principal, ExpiresUnixNanos: expires})
			return err
		}
	}
	remove := func(c *fsmtest.Client, principal, id string) func() error {
		return func() error {
			_, err := fsmtest.Do(c, identity.RemoveAccessKey, &pb.RemoveAccessKeyRequest{Principal: principal, Id: id})
			return err
		}
	}
	vouched := m.As(with(certificate(m, alice), func(c *command.Caller) {
		c.Actors = []command.Actor{{Principal: "/user/operator"}}
	}))
	bob := m.As(certificate(m, "/user/team/bob"))
	for _, test := range []struct {
		what  string
		kind  fault.Kind
		words string
		do    func() error
	}{
		{"a ninth key", fault.Exhausted, "has 8 access keys, which is the limit", create(self, alice, 0)},
		{"a key for somebody else", fault.NotFound, alice, create(bob, alice, 0)},
		{"a key by who acts for alice", fault.Denied, "they would outlast your temporary access", create(vouched, alice, 0)},
		{"a key that has ended", fault.Invalid, "must be in the future", create(m.Operator, "/user/team/bob", 1)},
		{"a key for nobody", fault.NotFound, "/user/nobody", create(m.Operator, "/user/nobody", 0)},
		{"a key for a directory", fault.NotFound, "/user/team", create(m.Operator, "/user/team", 0)},
		{"a key for a role", fault.Invalid, "invalid principal /role/x", create(m.Operator, "/role/x", 0)},
		{"to remove a key of somebody else", fault.NotFound, alice, remove(bob, alice, ids[0])},
		{"to remove a key of alice as one's own", fault.NotFound, "has no access key", remove(bob, "/user/team/bob", ids[0])},
		{"to remove no key", fault.NotFound, `no access key "x"`, remove(self, alice, "x")},
	} {
		wantRefused(t, m, test.what, test.kind, test.words, test.do)
	}
	if err := remove(self, alice, ids[0])(); err != nil {
		t.Error(err)
	}
	wantAccessKeys(t, m, alice, ids[1:]...)
}

// TestAccessKeysEnd: by themselves, with the principal, and when all is revoked.
func TestAccessKeysEnd(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	const alice, bob = "/user/team/alice", "/user/team/bob"
	var until int64
	m.View(func(v *command.ReadView) { until = v.Time + int64(time.Hour) })
	for range identity.MaxAccessKeys {
		fsmtest.Must(m.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: alice, ExpiresUnixNanos: until})
	}
	m.Wait(int64(time.Hour))
	kept := accessKey(m.Operator, alice) // there is room again
	wantAccessKeys(t, m, alice, kept)

	fsmtest.Must(m.Operator, identity.Revoke, &pb.RevokeRequest{Principal: alice, Session: sessionA})
	wantAccessKeys(t, m, alice, kept)
	fsmtest.Must(m.Operator, identity.Revoke, &pb.RevokeRequest{Principal: alice})
	wantAccessKeys(t, m, alice)

	id := accessKey(m.Operator, bob)
	change := func(change *pb.Change) {
		fsmtest.Must(m.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{change}})
	}
	change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/team", Name: "crew"}}})
	wantAccessKeys(t, m, "/user/crew/bob", id)
	change(&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: "/user/crew/bob"}}})
	m.Principal("/user/crew/bob")
	wantAccessKeys(t, m, "/user/crew/bob")
}

// TestAccessKeysNeedTheSeed: with the seed that is given up they end.
func TestAccessKeysNeedTheSeed(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	const alice = "/user/team/alice"
	id := accessKey(m.Operator, alice)
	replace := func(before, next string, seed []byte, forget bool) error {
		_, err := fsmtest.Do(m.Cluster, identity.ReplaceRootKey, &statev1.ReplaceRootKeyRequest{
			RootKey: &statev1.PutRootKeyRequest{Id: next}, Before: before, Seed: seed, GiveUpSeed: forget,
		})
		return err
	}
	wantRefused(t, m, "a root key without the seed", fault.Conflict, "seed", func() error { return replace("root", "next", nil, false) })
	if err := replace("root", "next", []byte("anew"), false); err != nil {
		t.Fatal(err)
	}
	wantAccessKeys(t, m, alice, id)
	m.View(func(v *command.ReadView) {
		if s, ok := identity.CurrentSeed(v); !ok || string(s.Sealed) != "anew" || s.RootKey != "next" || s.ID != 7 {
			t.Errorf("the seed is %+v, want it sealed anew", s)
		}
	})
	if err := replace("next", "last", nil, true); err != nil {
		t.Fatal(err)
	}
	fsmtest.Must(m.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 8, Sealed: []byte("other"), RootKey: "last"})
	wantAccessKeys(t, m, alice)
}
