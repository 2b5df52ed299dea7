package released

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const unservedMessage = "serves only cluster administration and backups"

func TestOldFormatsAreOnlyAdministered(t *testing.T) {
	programtest.Need(t, "curl")
	for _, format := range []int{1, 9} {
		x := open(t, releaseOf(t, format))
		for _, command := range []string{"acl dump", "acl mkdir /data/refused", "ledger verify", "cluster doctor"} {
			x.wantOutput(t, "acquired "+command+" 2>&1", unservedMessage)
		}
		for _, command := range []string{"status --wait", "hash", "snapshot save before.tar"} {
			x.must(t, "acquired cluster "+command)
		}
		x.wantUpgradeNotes(t, "unchecked")
		x.wantOutput(t, "acquired cluster upgrade --check", "needs a short outage")
		x.wantOutput(t, "acquired cluster status", "refuse users until")
		if log := string(x.node().Log()); !strings.Contains(log, unservedMessage) {
			t.Errorf("at format %d, the log does not say why users are refused:\n%s", format, log)
		}
		if format > 1 { // the first release had no HTTPS
			x.wantOutput(t, "sh get.sh /dav/", unservedMessage)
			x.wantOutput(t, "sh get.sh /readyz", "\n200\n")
		}
		x.must(t, "acquired cluster upgrade")
		x.must(t, "acquired acl mkdir /data/refused")
		x.node().Stop()
	}
}

// The Cluster service is served at every format, so the leader must keep its newer commands out of the log.
func TestNewerCommandStaysOutOfTheLog(t *testing.T) {
	t.Parallel()
	for _, format := range []int{1, 7} {
		x := open(t, releaseOf(t, format))
		_, err := x.cluster.Dial().Cluster.ConfirmBackup(t.Context(), &pb.ConfirmBackupRequest{SnapshotIndex: 1})
		if !fault.NeedsUpgrade(err) || !strings.Contains(err.Error(), "system.complete_backup needs format 8") {
			t.Errorf("at format %d: got %v, want a refusal that names the command and its format", format, err)
		}
	}
}

func TestDevAgentWaitsForTheUpgrade(t *testing.T) {
	t.Parallel()
	x := open(t, releaseOf(t, 9))
	x.node().Stop()
	agent := exec.CommandContext(t.Context(), x.program, "agent", "--dev", "--data", x.cluster.Dir)
	agent.Env = append(os.Environ(), "ACQUIRED_HOME="+x.path("home"))
	output, err := agent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	agent.Stderr = agent.Stdout
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	defer agent.Wait()
	defer agent.Process.Signal(syscall.SIGTERM)

	lines := bufio.NewScanner(output)
	awaitLine := func(text string) string {
		t.Helper()
		var skipped []string
		for lines.Scan() {
			if strings.Contains(lines.Text(), text) {
				return lines.Text()
			}
			skipped = append(skipped, lines.Text())
		}
		t.Fatalf("the agent exited before it printed %q:\n%s", text, strings.Join(skipped, "\n"))
		return ""
	}
	x.must(t, awaitLine("  acquired --context "))
	awaitLine("acquired runs: ")
}
