package released

import (
	"bytes"
	"path/filepath"
	"testing"

	"acquired/server"
	"acquired/server/store/snapshotfile"
)

// TestDataIsSavedOffline saves the data directory of each release, after a shutdown and after SIGKILL.
func TestDataIsSavedOffline(t *testing.T) {
	t.Run("stopped", func(t *testing.T) {
		eachRelease(t, func(t *testing.T, release string) { checkOfflineSnapshot(t, unpack(t, release)) })
	})
	t.Run("killed", func(t *testing.T) {
		eachReleaseWith(t, killedDataFile, func(t *testing.T, release string) {
			checkOfflineSnapshot(t, unpackFile(t, filepath.Join(release, killedDataFile)))
		})
	})
}

func checkOfflineSnapshot(t *testing.T, dir string) {
	t.Helper()
	dataDir := filepath.Join(dir, recordedDataDir)
	var snapshot bytes.Buffer
	if _, err := server.SnapshotDataDir(t.Context(), dataDir, t.TempDir(), &snapshot); err != nil {
		t.Fatal(err)
	}
	got, err := snapshotfile.Inspect(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	machine := openState(t, dataDir)
	applyLog(t, machine, dataDir)
	if want := machine.Position(); got.Index != want.Index || got.Hash != want.Hash.String() || got.StateFormat != want.Format {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
