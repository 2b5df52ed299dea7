package released

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const archiveAuditLog = "acquired audit archive archive --until -0s"

// TestAuditArchiveGoesOn verifies and continues the archive that each release made of its own audit log.
func TestAuditArchiveGoesOn(t *testing.T) {
	eachReleaseWith(t, auditFile, func(t *testing.T, release string) { testAuditArchive(t, filepath.Join(release, auditFile)) })
}

// TestRechainedAuditArchiveGoesOn does the same for the archives that the command lines of formats 3 and 4 made
// of a cluster of format 9. They dropped the fields that they did not know, so those archives have a hash chain
// of their own. Each later command line up to format 9 has added a file to the shared one.
func TestRechainedAuditArchiveGoesOn(t *testing.T) {
	for name, archive := range map[string]string{
		"format3": filepath.Join(releaseOf(t, 3), "audit-of-format9.tar.gz"),
		"format4": filepath.Join(releaseOf(t, 4), "audit-of-format9.tar.gz"),
		"shared":  filepath.Join(releaseOf(t, 3), "audit-shared.tar.gz"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testAuditArchive(t, archive)
		})
	}
}

func testAuditArchive(t *testing.T, archive string) {
	x := unpackCluster(t, archive)
	x.startAndUpgrade(t)
	x.wantWholeArchive(t)
	x.save(t, "recorded.sums", "cksum archive/*")

	const newLimit = "700999"
	x.must(t, "acquired user-limit set jobs --to "+newLimit)
	var log struct{ Lines []struct{ Hash string } }
	x.decode(t, "acquired audit --limit 0 -o json", &log)
	newHash := log.Lines[len(log.Lines)-1].Hash
	x.must(t, archiveAuditLog)
	x.must(t, fmt.Sprintf(`zcat archive/* | grep '"after": *"%s"' | grep %s`, newLimit, newHash))
	x.wantWholeArchive(t)
	x.must(t, "cksum $(cut -d ' ' -f 3 recorded.sums) | diff recorded.sums -")
	x.verify(t)

	// The verification must depend on the oldest recorded file.
	x.must(t, "rm $(ls archive/* | head -n 1)")
	x.wantOutput(t, "acquired audit verify archive", "status 1\n")
}

// wantWholeArchive checks that `audit verify` follows the chain through every line of every file.
func (x terminal) wantWholeArchive(t *testing.T) {
	t.Helper()
	var verified struct {
		Archive struct{ Files, Lines int }
	}
	x.decode(t, "acquired audit verify archive -o json", &verified)
	files := len(strings.Fields(x.run(t, "ls archive")))
	lines := strings.Count(x.run(t, "zcat archive/*"), `{"line":`)
	if got := verified.Archive; got.Files != files || got.Lines != lines {
		t.Errorf("verified %d lines in %d files, want %d in %d", got.Lines, got.Files, lines, files)
	}
}

// recordAuditArchive records auditFile: two files of an archive, and lines that are still in the cluster.
func recordAuditArchive(t *testing.T, program, archive string) {
	x := startWithAccounts(t, program)
	for range 2 {
		x.must(t, "acquired ledger transfer /account/bank /account/lab 1.00 --description 'to be archived'")
		x.wantOutput(t, "acquired ledger transfer /account/lab /account/bank 500.00", "status 1\n")
		x.must(t, archiveAuditLog)
	}
	x.must(t, "acquired ledger transfer /account/bank /account/lab 1.00 --description 'not archived'")
	x.must(t, "acquired audit verify archive")
	x.node().Stop()
	pack(t, x.cluster.Dir, archive, time.Now())
}
