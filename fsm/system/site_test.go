package system_test

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

func TestOnlyARebuildRaisesTheGeneration(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	fsmtest.Must(m.Cluster, system.RaiseGeneration, &statev1.RaiseGenerationRequest{Principal: "/user/operator", HighestSeen: 7})
	var site system.Site
	m.View(func(view *command.ReadView) { site = system.SiteOf(view) })
	if site.ID == 0 || site.Generation != 0 || site.TookOver {
		t.Errorf("got %+v, want a site of generation 0 that has not taken over", site)
	}
}
