package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"acquired/jepsen/cluster"
)

// packedFile is an empty file in an archive. Its modification time says when the archive was recorded.
const packedFile = "packed"

// pack archives a directory, with no file dated later than the recording's clock.
func pack(t *testing.T, dir, archive string, now time.Time) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, packedFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const script = `set -o pipefail; tar -C "$1" --clamp-mtime --mtime "$3" -c . | gzip -9n >"$2"`
	output, err := exec.Command("bash", "-c", script, "bash", dir, archive, now.Format(time.RFC3339)).CombinedOutput()
	if err != nil {
		t.Fatalf("pack %s: %v: %s", dir, err, output)
	}
}

// unpack returns a copy of the main cluster of a release.
func unpack(t *testing.T, release string) string {
	t.Helper()
	return unpackFile(t, filepath.Join(release, dataFile))
}

func unpackFile(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	unpackInto(t, archive, dir)
	return dir
}

func unpackInto(t *testing.T, archive, dir string) {
	t.Helper()
	output, err := exec.Command("tar", "-xzf", archive, "-C", dir).CombinedOutput()
	if err != nil {
		t.Fatalf("unpack %s: %v: %s", archive, err, output)
	}
}

// recordedAt returns a time shortly after the main cluster of a release was recorded. Sessions are replayed
// at that time, because jobs, requests and certificates expire and billing months close.
func recordedAt(t *testing.T, dir string) time.Time {
	t.Helper()
	return shortlyAfter(t, filepath.Join(dir, "backup.tar"))
}

// packedAt is recordedAt for the smaller archives.
func packedAt(t *testing.T, dir string) time.Time {
	t.Helper()
	return shortlyAfter(t, filepath.Join(dir, packedFile))
}

// shortlyAfter returns a time shortly after a file was written.
func shortlyAfter(t *testing.T, file string) time.Time {
	t.Helper()
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	return info.ModTime().Add(2 * time.Minute)
}

// terminalAt returns today's command line on an unpacked cluster, with its clock set to now. It starts no node.
func terminalAt(t *testing.T, dir string, now time.Time) terminal {
	t.Helper()
	if err := holdServerPorts(); err != nil {
		t.Fatal(err)
	}
	return terminal{cluster: cluster.Open(t, dir), program: programAt(t, now)}
}

// unpackCluster returns today's command line on a copy of a smaller recorded cluster. It starts no node.
func unpackCluster(t *testing.T, archive string) terminal {
	t.Helper()
	dir := unpackFile(t, archive)
	return terminalAt(t, dir, packedAt(t, dir))
}

// startAndUpgrade starts the first node, and raises the cluster to today's format.
func (x terminal) startAndUpgrade(t *testing.T) {
	t.Helper()
	x.start(x.node())
	x.must(t, "acquired cluster upgrade")
}

// copyFiles puts what the sessions read into the directory of a cluster. Some are
// secrets, which the program refuses if others can read them.
func copyFiles(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(filesDir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		copyFile(t, file, dir)
	}
}

func copyFile(t *testing.T, file, dir string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, filepath.Base(file)), content, 0o600); err != nil {
		t.Fatal(err)
	}
}
