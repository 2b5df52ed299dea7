package released

import (
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"acquired/jepsen/cluster"
)

// pythonClientFile is in the main cluster of a release. write.session unpacks it.
const pythonClientFile = "python.tar.gz"

// TestCommandsGoOn runs the sessions of the last release on a new cluster of today's program.
func TestCommandsGoOn(t *testing.T) {
	t.Parallel()
	playOnNewCluster(t, programAt)
}

// TestLastCommandLine runs the same sessions with the last release's own command line and worker.
func TestLastCommandLine(t *testing.T) {
	t.Parallel()
	x := playOnNewCluster(t, lastProgramAt)

	today := x.with(x.node().Program)
	today.recordReads(t, rulesFile, "acquired acl dump -o json")
	x.save(t, "tree.yaml", "acquired acl dump")
	x.must(t, "acquired acl load tree.yaml --replace --yes")
	today.play(t, x.path(rulesFile), true)
}

// playOnNewCluster plays the sessions of the last release against today's agent. commandLineAt returns
// the program that creates the cluster and runs the commands.
func playOnNewCluster(t *testing.T, commandLineAt func(*testing.T, time.Time) string) terminal {
	t.Helper()
	release := lastRelease(t)
	recorded := unpack(t, release)
	now := recordedAt(t, recorded)

	earlier := inMonthBefore(now)
	x := terminal{program: commandLineAt(t, earlier), withoutDirectory: true}
	x.cluster = cluster.Start(t, cluster.Options{Nodes: 1, Program: programAt(t, earlier), InitProgram: x.program})
	copyFiles(t, x.cluster.Dir)
	copyFile(t, filepath.Join(recorded, pythonClientFile), x.cluster.Dir)
	x.play(t, filepath.Join(release, earlierFile), false)

	x.with(programAt(t, now)).restart()
	x.program = commandLineAt(t, now)
	for _, file := range []string{writeFile, readFile, goOnFile} {
		x.play(t, filepath.Join(release, file), false)
	}
	x.verify(t)
	x.playREST(t, release)
	return x
}

// inMonthBefore returns the time of earlier.session: noon on the 20th of the month before a recording.
func inMonthBefore(recorded time.Time) time.Time {
	year, month, _ := recorded.UTC().Date()
	return time.Date(year, month-1, 20, 12, 0, 0, 0, time.UTC)
}

// TestProgramGoesOn builds the Go program of the last release with today's client, and runs it.
func TestProgramGoesOn(t *testing.T) {
	t.Parallel()
	x := startCluster(t, cluster.Binary(t))
	prepareForPrograms(t, x.cluster)
	runProgram(t, buildProgram(t, "."), "made", x.cluster)
	x.verify(t)
}

func prepareForPrograms(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	copyFiles(t, c.Dir)
	c.Run("acl", "load", filepath.Join(c.Dir, "universe.yaml"))
	c.Run("identity", "ssh-key", "add", "/user/ada", filepath.Join(c.Dir, "ada.pub"))
}

func runProgram(t *testing.T, program, name string, c *cluster.Cluster) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, name, c.Context(), filepath.Join(c.Dir, "ada.key"), "/user/ada")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("the program, as %s: %v: %s", name, err, output)
	}
}
