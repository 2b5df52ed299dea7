package system_test

import (
	"bytes"
	"testing"

	"acquired/fsm/core/kv"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

// hasFence reports whether the state has the table at which the release of format 9 stops.
func hasFence(m *fsmtest.Machine) bool {
	state := kv.NewMemory()
	m.Save().CopyTo(state)
	snapshot := state.Snapshot()
	defer snapshot.Close()
	for key := range snapshot.Scan([]byte{0}, []byte{0xff}, false) {
		if bytes.HasPrefix(key, []byte("system/fence\x00")) {
			return true
		}
	}
	return false
}

func TestOnlyALaterStateStopsFormat9(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 9})
	if hasFence(m) {
		t.Error("format 9 has the fence, so a rollback would fail")
	}
	backup := m.Save()
	m.Upgrade()
	if !hasFence(m) {
		t.Error("the upgraded state has no fence")
	}
	m.Restore(backup)
	if !hasFence(m) {
		t.Error("the upgraded state has no fence after a backup of format 9 was restored")
	}
}
