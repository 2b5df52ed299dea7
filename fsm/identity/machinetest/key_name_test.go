package machinetest

import (
	"errors"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestKeysKeepTheirNamesAndLimits(t *testing.T) {
	t.Parallel()
	m := newServices(t)
	m.Upgrade()
	requests := make(map[string]*pb.CreateAccessKeyRequest)
	for _, name := range []string{"", "microscope 2", strings.Repeat("é", 64)} {
		for _, req := range []*pb.CreateAccessKeyRequest{{}, {ReadOnly: true}, {Under: []string{lab}}, {Resource: llm}} {
			req.Principal, req.Name = aliceUser, name
			requests[fsmtest.Must(m.Operator, identity.CreateAccessKey, req).Id] = req
		}
	}
	check := func(when string) {
		t.Helper()
		res, err := fsmtest.Ask(m.Operator, identity.AccessKeys, &pb.AccessKeysRequest{Principal: aliceUser})
		if err != nil || len(res.Keys) != len(requests) {
			t.Fatalf("%s: got %v and %v, want %d keys", when, res, err, len(requests))
		}
		for _, got := range res.Keys {
			want := requests[got.Id]
			if got.Name != want.Name || got.ReadOnly != want.ReadOnly || got.Resource != want.Resource || len(got.Under) != len(want.Under) {
				t.Errorf("%s: got %v, want %v", when, got, want)
			}
			m.View(func(v *command.ReadView) {
				key, _ := identity.FindAccessKey(v, got.Id)
				if isLimited := want.ReadOnly || len(want.Under) > 0; (key.Limits() != nil) != isLimited {
					t.Errorf("%s: got the limits %v, want those of %v", when, key.Limits(), want)
				}
			})
		}
	}
	check("at first")
	m.Restart()
	check("after a restart")
	m.Restore(m.Save())
	check("after a restore")
}

func TestBadKeyNamesAreRefused(t *testing.T) {
	t.Parallel()
	m := newKeys(t)
	m.Upgrade()
	for _, name := range []string{strings.Repeat("a", 129), "two\nlines", "a\tb", "\x1b[2J", " ", "laptop "} {
		_, err := fsmtest.Do(m.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser, Name: name})
		if !errors.Is(err, fault.Invalid) {
			t.Errorf("%q: got %v, want invalid", name, err)
		}
	}
	wantAccessKeys(t, m, aliceUser)
}
