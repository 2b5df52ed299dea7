package released

import (
	"strings"
	"testing"
	"time"
)

// TestFormat7RefusesEncryptedData encrypts a node of format 7, and then turns encryption off for a downgrade.
func TestFormat7RefusesEncryptedData(t *testing.T) {
	old, today := startRelease(t, 7)
	old.must(t, "acquired acl mkdir /data/before")
	node := old.cluster.Node("node1")
	today.must(t, "echo "+strings.Repeat("a", 64)+" >node1/disk.key && chmod 600 node1/disk.key")
	node.Configure(func(config map[string]any) { config["disk_key"] = "disk.key" })
	today.restart()
	today.must(t, "acquired acl mkdir /data/before/encrypted")
	node.Stop()

	const listFiles = "find node1/data -type f -exec cksum {} + | sort"
	today.must(t, listFiles+" >before && test -s before")
	node.Configure(func(config map[string]any) { delete(config, "disk_key") })
	node.Program = old.program
	since := node.LogSize()
	node.Start()
	err := node.WaitEnd(time.Minute)
	said := string(node.LogSince(since))
	if err == nil || !strings.Contains(said, "node1 (encrypted: it needs acquired 0.8 or later)") {
		t.Fatalf("the release did not name the encryption: %v: %s", err, said)
	}
	today.must(t, listFiles+" | diff before -")

	node.Configure(func(config map[string]any) { config["disk_key"], config["old_disk_key"] = "none", "disk.key" })
	today.start(node)
	node.Configure(func(config map[string]any) {
		delete(config, "disk_key")
		delete(config, "old_disk_key")
	})
	old.restart()
	old.must(t, "acquired acl rm /data/before/encrypted")
}

// TestEncryptedDataOfFormat8Opens lets that release encrypt a node, and kills it, so that its newest write
// is only in the encrypted log. Today's program must read all of it, also offline and while it rotates the key.
func TestEncryptedDataOfFormat8Opens(t *testing.T) {
	t.Parallel()
	old, today := startRelease(t, 8)
	node := old.cluster.Node("node1")
	old.must(t, "umask 077; { echo "+strings.Repeat("a", 64)+" >node1/disk.key; echo "+strings.Repeat("b", 64)+" >node1/new.key; }")
	old.must(t, "acquired acl mkdir /data/classified")
	node.Configure(func(config map[string]any) { config["disk_key"] = "disk.key" })
	old.restart()
	old.must(t, "acquired acl mkdir /data/classified/in-the-state")
	old.restart()
	old.must(t, "acquired acl mkdir /data/classified/in-the-log")
	const dump = "acquired acl dump -o json"
	old.wantOutput(t, dump, "/data/classified/in-the-log")
	want := old.run(t, dump)
	node.Kill()
	old.must(t, "! grep -r classified node1/data")

	wantAsBefore := func(stage string) {
		t.Helper()
		if missing := lost(want, today.run(t, dump), true); missing != "" {
			t.Errorf("%s: %s", stage, missing)
		}
		today.verify(t)
	}
	today.must(t, "acquired cluster snapshot save offline.tar --data node1/data --disk-key node1/disk.key")
	today.start(node)
	wantAsBefore("after the restart")
	today.must(t, "acquired cluster upgrade")
	node.Configure(func(config map[string]any) { config["disk_key"], config["old_disk_key"] = "new.key", "disk.key" })
	today.restart()
	wantAsBefore("with a new key")
	today.must(t, "acquired cluster snapshot restore offline.tar --yes")
	wantAsBefore("after restoring the offline snapshot")
}
