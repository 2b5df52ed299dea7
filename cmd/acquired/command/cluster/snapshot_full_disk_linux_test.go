package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"acquired/cmd/acquired/command/cluster/backup"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// disksVariable tells a test's child process where to mount its disks.
const disksVariable = "CLUSTER_TEST_DISKS"

// smallDisks is a directory in which each node has a file system of its own.
type smallDisks struct{ testFolder }

// withSmallDisks calls run with disks of tmpfs, which do not require root.
func withSmallDisks(t *testing.T, run func(*testing.T, smallDisks)) {
	namespaces := &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	withOwnMounts(t, namespaces, func(t *testing.T, dir string) { run(t, smallDisks{testFolder{t, dir}}) })
}

// withOwnMounts runs the test again in a child process with its own mount namespace, and calls run there.
func withOwnMounts(t *testing.T, namespaces *syscall.SysProcAttr, run func(t *testing.T, dir string)) {
	if dir := os.Getenv(disksVariable); dir != "" {
		synctest.Test(t, func(t *testing.T) { run(t, dir) })
		return
	}
	if testing.Short() {
		t.Skip("starts a process")
	}
	t.Parallel()
	var output strings.Builder
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	child.Env = append(os.Environ(), disksVariable+"="+t.TempDir())
	child.Stdout, child.Stderr = &output, &output
	child.SysProcAttr = namespaces
	if err := child.Start(); err != nil {
		t.Skip("requires user and mount namespaces: ", err)
	}
	if err := child.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, &output)
	}
	if strings.Contains(output.String(), "--- SKIP") {
		t.Skip(output.String())
	}
}

// start starts three nodes. One that exits fails the test.
func (d smallDisks) start(configure func(*server.Config)) *servertest.Cluster {
	for _, id := range threeNodes {
		dir := filepath.Join(d.dir, id)
		d.check(os.Mkdir(dir, 0o700))
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=48m,mode=700"); err != nil {
			d.t.Skip("requires permission to mount: ", err)
		}
	}
	cluster := servertest.Start(d.t, servertest.Options{Configure: func(c *server.Config) {
		c.DataDir = filepath.Join(d.dir, c.Node)
		c.Limits.MinFreeBytes = 8 << 20
		configure(c)
	}})
	return cluster
}

// fill leaves so many bytes free on the disks of the nodes.
func (d smallDisks) fill(free int64, ids ...string) {
	d.empty(ids...)
	for _, id := range ids {
		var stat syscall.Statfs_t
		d.check(syscall.Statfs(filepath.Join(d.dir, id), &stat))
		available := int64(stat.Bavail) * int64(stat.Bsize)
		d.check(os.WriteFile(filepath.Join(d.dir, id, "junk"), make([]byte, available-free), 0o600))
	}
}

func (d smallDisks) empty(ids ...string) {
	for _, id := range ids {
		d.check(os.RemoveAll(filepath.Join(d.dir, id, "junk")))
	}
}

func TestBackupAvoidsFullDisks(t *testing.T) {
	withSmallDisks(t, func(t *testing.T, disks smallDisks) {
		cluster := disks.start(func(*server.Config) {})
		cluster.Principal("/user/zoe")
		api := func() pb.ClusterClient { return cluster.Dial(threeNodes...).Cluster }
		wantSavedBy := func(node string) {
			t.Helper()
			saved, err := saveSnapshot(t.Context(), api(), filepath.Join(t.TempDir(), "backup.tar"))
			disks.check(err)
			disks.wantEqual("the node of the snapshot", saved.Node, node)
			disks.check(backup.Copy(t.Context(), api(), io.Discard))
		}

		disks.fill(0, "node1", "node2")
		wantSavedBy("node3")

		disks.fill(0, "node3")
		err := backup.Copy(t.Context(), api(), io.Discard)
		if !errors.Is(err, fault.Unavailable) || !strings.Contains(err.Error(), "node1, node2, node3 are too full") {
			t.Errorf("with all disks full: got %v, want a refusal that names each node", err)
		}

		disks.fill(2<<20, "node2") // low, but not full
		wantSavedBy("node2")
	})
}

func TestFullLeaderSendsItsStateOnceItHasRoom(t *testing.T) {
	withSmallDisks(t, func(t *testing.T, disks smallDisks) {
		cluster := disks.start(servertest.ShortLog)
		cluster.StopNode("node3")
		for i := range 100 {
			cluster.Make(fmt.Sprint("/data/", i))
		}
		time.Sleep(time.Minute) // virtual: the log is compacted
		cluster.Make("/data/unflushed")
		time.Sleep(time.Minute)

		disks.fill(0, "node1", "node2")
		cluster.StartNode("node3")
		time.Sleep(5 * time.Second)
		health, err := cluster.Dial("node3").Cluster.Doctor(t.Context(), &pb.DoctorRequest{})
		if err != nil || health.NotReady == "" {
			t.Errorf("while the leader's disk is full: got %v and %v, want that node3 is not ready", health, err)
		}

		disks.empty("node1", "node2")
		cluster.WaitReady("node3")
	})
}
