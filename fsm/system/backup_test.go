package system_test

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

func TestNewestCompleteBackupCounts(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	newest := m.Position().Index
	for _, index := range []uint64{newest, newest - 1} {
		fsmtest.Must(m.Cluster, system.CompleteBackup, &statev1.CompleteBackupRequest{SnapshotIndex: index})
	}
	m.View(func(view *command.ReadView) {
		if got := system.BackupsOf(view).LastIndex; got != newest {
			t.Errorf("the last backup has index %d, want %d", got, newest)
		}
	})
}
