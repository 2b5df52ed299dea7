package released

import (
	"fmt"
	"path/filepath"
	"testing"

	"acquired/jepsen/cluster"
)

// TestDataOpens starts today's agent on the data of a release. What was read then is read now,
// what was begun then is finished, and the stored credentials still work.
func TestDataOpens(t *testing.T) {
	eachOpenedRelease(t, func(t *testing.T, release string, x terminal) {
		x.play(t, filepath.Join(release, contextFile), false)
		x.playReads(t, release)
		if isOnlyOpened(t, release) {
			x.verify(t)
			return
		}
		x.play(t, filepath.Join(release, goOnFile), false)
		x.restart()
		x.verify(t)
		x.playREST(t, release)
	})
}

// TestSnapshotIsRestored restores the snapshot of a release, and sends it on to nodes that join.
func TestSnapshotIsRestored(t *testing.T) {
	eachOpenedRelease(t, func(t *testing.T, release string, x terminal) {
		x.must(t, "acquired ledger transfer /account/bank /account/centre 1.00 --id not-in-the-backup")
		x.must(t, "acquired cluster snapshot restore backup.tar --yes")
		x.restored = true
		if isOnlyOpened(t, release) {
			x.verify(t)
			return
		}
		for _, id := range []string{"node2", "node3"} {
			x.must(t, fmt.Sprintf("acquired cluster join %s --files . --base-port %d", id, cluster.FreePorts(t, 5)))
			x.start(x.cluster.Add(id))
		}
		x.playReads(t, release)
		x.verify(t)
	})
}

// TestExportIsImported brings the journal that a release exported into a new cluster.
func TestExportIsImported(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) {
		recorded := unpack(t, release)
		x := startCluster(t, programAt(t, recordedAt(t, recorded)))
		copyFile(t, filepath.Join(recorded, "journal.jsonl"), x.cluster.Dir)
		x.play(t, filepath.Join(release, importFile), false)
		x.verify(t)
	})
}

// eachOpenedRelease runs a test on the data of each release after `cluster upgrade`, and also without it
// if today's program serves that format.
func eachOpenedRelease(t *testing.T, test func(t *testing.T, release string, x terminal)) {
	eachRelease(t, func(t *testing.T, release string) {
		t.Run("upgraded", func(t *testing.T) {
			x := open(t, release)
			x.must(t, "acquired cluster upgrade")
			test(t, release, x)
		})
		if isServed(t, release) {
			t.Run("not upgraded", func(t *testing.T) { test(t, release, open(t, release)) })
		}
	})
}

// open starts today's agent on a copy of the main cluster of a release.
func open(t *testing.T, release string) terminal {
	t.Helper()
	dir := unpack(t, release)
	x := terminalAt(t, dir, recordedAt(t, dir))
	if release != lastRelease(t) {
		// The directory has the release's own Python client, which need not work any more.
		x.must(t, "rm -rf acquired acquired.py")
		x.env = append(x.env, "PYTHONPATH="+pythonClient)
	}
	x.start(x.node())
	return x
}
