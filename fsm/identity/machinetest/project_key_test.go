package machinetest

import (
	"slices"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func wantKeyScope(t *testing.T, m *fsmtest.Machine, when string, holder command.Caller, accepted bool, under ...string) {
	t.Helper()
	m.View(func(v *command.ReadView) {
		key, _ := identity.FindAccessKey(v, holder.Key)
		if got := key.Limits().Paths(v); !slices.Equal(got, under) {
			t.Errorf("%s: got a key under %q, want %q", when, got, under)
		}
		if got := key.IsAcceptedByServices(v); got != accepted {
			t.Errorf("%s: services accept the key: got %t, want %t", when, got, accepted)
		}
	})
}

func TestKeyWithAProjectIsLimitedToIt(t *testing.T) {
	t.Parallel()
	m := newServices(t)
	key := byKey(m, &pb.CreateAccessKeyRequest{Project: lab})
	wantKeyScope(t, m, "a project", key, true, lab)
	wantKeyScope(t, m, "the project twice", byKey(m, &pb.CreateAccessKeyRequest{Project: lab, Under: []string{lab}}), true, lab)
	wantKeyScope(t, m, "other paths too", byKey(m, &pb.CreateAccessKeyRequest{Project: lab, Under: []string{lab, llm}}), false, lab, llm)
	wantKeyScope(t, m, "only paths", byKey(m, &pb.CreateAccessKeyRequest{Under: []string{lab}}), false, lab)

	backup := m.Save()
	fsmtest.Must(m.Operator, project.Remove, &pb.RemoveProjectRequest{Path: lab})
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: aliceUser})
	wantKeyScope(t, m, "a namesake of the project", key, false, lab+" (removed)")
	m.Restore(backup)
	wantKeyScope(t, m, "after a restore", key, true, lab)
}

func TestKeyDoesNotRevealAHiddenProject(t *testing.T) {
	t.Parallel()
	m := newServices(t)
	m.Leaf("/role/insider")
	m.Annotate(aliceUser, fsmtest.AppliedRole("/role/insider"))
	m.Clause(lab, command.View, "/role/insider")
	for _, name := range []string{lab, "/project/none"} {
		_, err := fsmtest.Do(m.As(certificate(m, bobUser)), identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: bobUser, Project: name})
		if fault.KindOf(err) != fault.NotFound {
			t.Errorf("a key for %s: got %v, want it not found", name, err)
		}
	}
}

func TestKeyOfFormat9KeepsItsDefaultProject(t *testing.T) {
	t.Parallel()
	m := newPrincipalsAt(t, 9)
	fsmtest.Must(m.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(m.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte("seed"), RootKey: "root"})
	old := byKey(m, &pb.CreateAccessKeyRequest{Project: lab})
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: system.Format})
	wantKeyScope(t, m, "after the upgrade", old, true)
	_, err := fsmtest.Do(m.As(old), identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser})
	if fault.KindOf(err) != fault.Denied {
		t.Errorf("creating a key without the project: got %v, want it denied", err)
	}
}
