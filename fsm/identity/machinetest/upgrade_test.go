package machinetest

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
)

func upgradeAs(m *fsmtest.Machine, by string) {
	m.Upgrade()
	fsmtest.Must(m.Cluster, system.RecordUpgrade, &statev1.RecordUpgradeRequest{Principal: by, OldFormat: identity.StandingFormat - 1, NewFormat: system.Format})
}

func TestUpgradeEndsTheCertificatesOfRemovedUsers(t *testing.T) {
	t.Parallel()
	m := newPrincipalsAt(t, identity.StandingFormat-1)
	left, upgrader, predecessor := backdated(m, "/user/left", true), backdated(m, "/user/imke", true), backdated(m, "/user/js", false)
	for _, p := range []path.Path{"/user/left", "/user/imke", "/user/js"} {
		m.Leaf(p)
		m.Remove(p)
	}
	m.Leaf("/user/js")
	newcomer := backdated(m, "/user/js", false)
	backup := m.Save()
	upgradeAs(m, "/user/imke")
	for range 2 {
		wantStanding(t, m, "a removed operator", left, false)
		wantStanding(t, m, "a predecessor", predecessor, false)
		wantStanding(t, m, "the newcomer", newcomer, true)
		wantStanding(t, m, "the operator who upgrades", upgrader, true)
		m.Restore(backup)
	}
	rebuilt := newPrincipals(t)
	rebuilt.Restore(backup)
	wantStanding(t, rebuilt, "a removed operator after a rebuild", left, false)
}

func TestARepeatedUpgradeChangesNothing(t *testing.T) {
	t.Parallel()
	const alice = "/user/team/alice"
	m := newPrincipalsAt(t, identity.StandingFormat-1)
	upgrader := backdated(m, "/user/imke", true)
	m.Leaf("/user/imke")
	m.Remove("/user/imke")
	upgradeAs(m, "/user/imke")
	revoke(m, alice, "")

	upgradeAs(m, "/user/operator")
	wantStanding(t, m, "the operator who upgraded first", upgrader, true)
	m.View(func(v *command.ReadView) {
		if identity.Backs(v, tree.RefTo(v, alice), 0) {
			t.Error("the second upgrade undid a revocation")
		}
	})
}

func TestRevocationAfterTheUpgradeEndsWhatHasNoDate(t *testing.T) {
	t.Parallel()
	const alice = "/user/team/alice"
	m := newPrincipalsAt(t, identity.StandingFormat-1)
	wantBacks := func(since int64, want bool) {
		t.Helper()
		var got bool
		m.View(func(v *command.ReadView) { got = identity.Backs(v, tree.RefTo(v, alice), since) })
		if got != want {
			t.Errorf("got %t, want %t", got, want)
		}
	}
	revoke(m, alice, "")
	backup := m.Save()
	upgradeAs(m, "/user/operator")
	wantBacks(0, true)
	revoke(m, alice, "")
	wantBacks(0, false)
	wantBacks(identity.Present, true)
	m.Restore(backup)
	wantBacks(0, false)
}
