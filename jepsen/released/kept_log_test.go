package released

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"
)

// recordedPoints is the number of points in time at which keptLogFile has a hash and answers.
const recordedPoints = 3

func pointHashFile(point int) string    { return fmt.Sprintf("point%d.json", point) }
func pointAnswersFile(point int) string { return fmt.Sprintf("point%d.session.gz", point) }
func pointSnapshot(point int) string    { return fmt.Sprintf("point%d.tar", point) }

// TestKeptLogRestoresAPoint applies a release's kept log to its backup. The state at each point must have the
// hash that the release had, and give its answers after a restore.
func TestKeptLogRestoresAPoint(t *testing.T) {
	eachReleaseWith(t, keptLogFile, func(t *testing.T, release string) {
		x := unpackCluster(t, filepath.Join(release, keptLogFile))
		for point := range recordedPoints {
			index, hash := recordedHash(t, x.path(pointHashFile(point)))
			x.wantSnapshot(t, fmt.Sprintf("%s --from backup.tar --until %d", pointSnapshot(point), index), index, hash)
		}
		x.startAndUpgrade(t)
		// A restore may only go further back than the one before it.
		for point := recordedPoints - 1; point >= 0; point-- {
			x.must(t, "acquired cluster snapshot restore --yes "+pointSnapshot(point))
			x.play(t, x.path(pointAnswersFile(point)), true)
			x.verify(t)
		}
	})
}

// wantSnapshot saves a snapshot from the data of the stopped node, and checks its index and hash.
func (x terminal) wantSnapshot(t *testing.T, arguments string, index uint64, hash string) {
	t.Helper()
	var saved struct {
		Index uint64
		Hash  string
	}
	x.decode(t, "acquired cluster snapshot save -o json --data "+recordedDataDir+" "+arguments, &saved)
	if saved.Index != index || saved.Hash != hash {
		t.Errorf("snapshot save %s: got %s at index %d, want %s at %d", arguments, saved.Hash, saved.Index, hash, index)
	}
}

// recordKeptLog records keptLogFile. Without keep_log, its node would have compacted the log after the backup.
func recordKeptLog(t *testing.T, program, archive string) {
	x := startWithAccounts(t, program)
	x.node().Configure(func(config map[string]any) {
		config["limits"] = map[string]any{"keep_log": "48h", "snapshot_entries": 8, "trailing_entries": 2}
	})
	x.restart()
	x.must(t, "acquired cluster snapshot save backup.tar")
	for point := range recordedPoints {
		x.must(t, "for i in $(seq 10); do acquired ledger transfer /account/bank /account/lab 1.00 >/dev/null || exit; done")
		x.must(t, fmt.Sprintf("acquired acl mkdir /data/point%d", point))
		x.save(t, pointHashFile(point), "acquired cluster hash -o json")
		x.recordReads(t, pointAnswersFile(point), "acquired ledger statement /account/lab --all -o json", "acquired acl ls /data -o json")
		x.restart()
	}
	x.must(t, "acquired ledger transfer /account/lab /account/bank 30.00 --description 'the mistake'")
	x.node().Stop()
	pack(t, x.cluster.Dir, archive, time.Now())
}
