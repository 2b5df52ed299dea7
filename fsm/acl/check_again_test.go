package acl_test

import (
	"slices"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func wantAccessChanged(t *testing.T, m *fsmtest.Machine) {
	t.Helper()
	m.View(func(v *command.ReadView) {
		if v.AccessChanged != v.Index {
			t.Errorf("got the last change of access at index %d, want %d", v.AccessChanged, v.Index)
		}
	})
}

func TestScopesReachWatchesAndListings(t *testing.T) {
	m := fsmtest.New(t)
	m.Upgrade()
	m.Principal("/workload/ci")
	m.Clause("/", command.View)
	fsmtest.Must(m.Operator, identity.RecordIssuer, &statev1.RecordIssuerRequest{Keys: []byte(`{"keys":[]}`), Issuer: &pb.Issuer{
		Issuer: "https://ci", Audience: "acquired", Algorithm: "EdDSA", Subject: "/workload/{sub}",
		Scopes: []*pb.ScopeRoles{{Scope: "read.*", Roles: []string{"/role/reader/*"}}},
	}})
	wantAccessChanged(t, m)
	at := m.Position()
	ci := m.As(command.Caller{
		Principal: "/workload/ci", Method: command.ByIssuer, Issued: at.Time,
		Issuer: "https://ci", IssuerIndex: at.Index, Scopes: []string{"read.lab"},
	})
	m.Leaf("/role/reader/lab")
	if got, err := fsmtest.Ask(ci, acl.Watch, &pb.WatchRequest{Under: "/data", After: at.Index}); !got.GetCheckAgain() {
		t.Errorf("after the scope's role was created: got %v, %v, want check_again", got, err)
	}
	m.Leaf("/data/lab")
	m.Clause("/data/lab", command.Read, "/role/reader/lab")
	for range warmUpQueries {
		got, err := fsmtest.Ask(ci, acl.WhatCan, &pb.WhatCanRequest{Operation: "Read"})
		if want := []string{"/data/lab"}; !slices.Equal(got.GetPaths(), want) {
			t.Fatalf("got %v, %v, want %q", got, err, want)
		}
	}
}

// The steps of an erasure rewrite records without events.
func TestErasureStepChangesAccess(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	m.Principal("/user/ada")
	var id uint64
	m.View(func(v *command.ReadView) { id = tree.Find(v, "/user/ada").NodeID })
	fsmtest.Must(m.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id})
	m.Apply()
	wantAccessChanged(t, m)
}
