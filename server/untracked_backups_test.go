//go:build !quick

package server

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

func TestBackupsFromFormat7StillCount(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 7})
	beginBackup := func() uint64 {
		fsmtest.Must(m.Cluster, system.RecordBackup, &statev1.RecordBackupRequest{Principal: "/user/operator", Node: "node1"})
		return m.Position().Index
	}
	var running untrackedBackups
	wantNewest := func(when string, want uint64) {
		m.View(func(v *command.ReadView) {
			for node, backups := range map[string]*untrackedBackups{"running": &running, "restarted": {}} {
				if got, err := backups.newest(t.Context(), v); err != nil || got.index != want {
					t.Errorf("%s, on a %s node: got index %d, %v; want %d", when, node, got.index, err, want)
				}
			}
		})
	}
	wantNewest("at the start", 0)
	first := beginBackup()
	saved := m.Save()
	wantNewest("after a backup", first)
	second := beginBackup()
	m.Upgrade()
	wantNewest("after the upgrade", second)
	beginBackup()
	wantNewest("after an attempt at format 8", second)
	m.Restore(saved)
	wantNewest("after a restore", first)
}
