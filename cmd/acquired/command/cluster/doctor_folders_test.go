//go:build unix

package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// folderSite is a cluster with the folder store main. Each node's files.folder is a link to the directory shared.
type folderSite struct {
	testFolder
	cluster *servertest.Cluster
	client  *client.Client
}

func startFolderSite(t *testing.T, nodes int) folderSite {
	s := folderSite{testFolder: testFolder{t, t.TempDir()}}
	s.check(os.Mkdir(s.path("shared"), 0o700))
	for _, node := range threeNodes {
		s.check(os.Symlink("shared", s.path(node)))
	}
	s.cluster = servertest.Start(t, servertest.Options{Nodes: nodes, Configure: func(c *server.Config) {
		c.FilesFolder = s.path(c.Node)
		c.Standby = c.Node == "remote"
	}})
	s.client = s.cluster.Operator()
	_, err := s.client.Bucket.PutStore(t.Context(), &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "main", Folder: true}})
	s.check(err)
	s.awaitApplied()
	return s
}

func (s folderSite) path(name string) string { return filepath.Join(s.dir, name) }

func (s folderSite) awaitApplied() {
	for _, id := range s.cluster.IDs() {
		node := pb.NewClusterClient(s.client.Node(servertest.Address(id)))
		_, err := node.Paused(client.WithRead(s.t.Context(), client.Latest), &pb.PausedRequest{})
		s.check(err)
	}
}

// unshare gives a node its own copy of the folder.
func (s folderSite) unshare(node string) {
	s.check(os.Remove(s.path(node)))
	s.check(os.CopyFS(s.path(node), os.DirFS(s.path("shared"))))
}

// wantFindings compares the findings about stores, one "NODE: PROBLEM" a line, with a regular expression.
func (s folderSite) wantFindings(want string) {
	s.t.Helper()
	d, err := examine(s.t.Context(), s.client)
	var lines []string
	for _, f := range d.Findings {
		if f.Check == "store" || f.Check == "answer" {
			lines = append(lines, f.Node+": "+strings.ReplaceAll(f.Problem, s.dir, ""))
		}
	}
	if got := strings.Join(lines, "\n"); err != nil || !regexp.MustCompile("^"+want+"$").MatchString(got) {
		s.t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func (s folderSite) probeFiles() []string {
	files, err := filepath.Glob(s.path("shared/main/.acquired-doctor-*"))
	s.check(err)
	return files
}

func (s folderSite) probe(probe *pb.FolderProbe) ([]*pb.ProbedFolder, error) {
	res, err := s.client.Cluster.Doctor(s.t.Context(), &pb.DoctorRequest{FolderProbe: probe})
	return res.GetFolders(), err
}

func TestDoctorComparesFolders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startFolderSite(t, 3)
		s.cluster.StartNode("remote") // which has no such folder
		s.cluster.WaitReady("remote")
		var doctors sync.WaitGroup
		for range 12 {
			doctors.Go(func() { s.wantFindings("") })
		}
		doctors.Wait()

		s.unshare("node3")
		s.wantFindings(": store main is in 2 separate folders, .*: /node1/main on node1, node2; /node3/main on node3")
		s.unshare("node2")
		s.wantFindings(": store main is in 3 separate folders, .*")

		s.check(os.RemoveAll(s.path("node2")))
		s.write("node3/main/acquired.json", `{"cluster": "other", "owner": "other"}`)
		s.wantFindings("(: store main is read-only .*\n)?" + // depending on which node answers
			"node2: it cannot write to store main in /node2/main: its acquired.json is missing\n" +
			"node3: it cannot write to store main in /node3/main: its acquired.json names another owner")
		s.wantEqual("files left", len(s.probeFiles()), 0)
	})
}

func TestDoctorTestsUploads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startFolderSite(t, 1)
		s.wantFindings("")
		left, err := os.ReadDir(s.path("shared/main/probe"))
		s.check(err)
		s.wantEqual("objects left", len(left), 0)

		// Only uploads need this directory.
		s.check(os.RemoveAll(s.path("shared/main/.uploads")))
		s.write("shared/main/.uploads", "")
		s.wantFindings("node1: its test of store main failed: store main is unavailable: not a directory")
	})
}

func TestDoctorLeavesAForeignFolderAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startFolderSite(t, 1)
		s.write("shared/main/acquired.json", `{"cluster": "other", "owner": "other"}`)
		s.wantFindings(": store main is read-only because it belongs to another cluster.*")
		_, err := s.probe(&pb.FolderProbe{Id: 1, Step: "write"})
		s.check(err)
		s.wantEqual("files written", len(s.probeFiles()), 0)
	})
}

func TestReadOnlyStoreIsMarked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startFolderSite(t, 1)
		wantReadOnly := func(what string, want bool) {
			paused, err := findPaused(t.Context(), s.client, "node1")
			if err != nil || len(paused) != 1 {
				t.Fatalf("%s: got %v, %v; want one store", what, paused, err)
			}
			s.wantEqual(what, paused[0].GetReadOnly(), want)
		}
		const marker = "shared/main/acquired.json"
		s.write(marker, `{"cluster": "other", "owner": "other"}`)
		wantReadOnly("another cluster's store", true)
		s.check(os.Remove(s.path(marker)))
		wantReadOnly("a store without its marker", true)
		s.check(os.Symlink("acquired.json", s.path(marker))) // a loop, which cannot be read
		wantReadOnly("a store that cannot be checked", false)
	})
}

func TestDoctorWritesNothingInADrill(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startFolderSite(t, 1)
		_, err := s.client.Cluster.BeginDrill(t.Context(), &pb.BeginDrillRequest{Force: true})
		s.check(err)
		_, err = s.probe(&pb.FolderProbe{Id: 1, Step: "write"})
		s.check(err)
		s.wantEqual("files written", len(s.probeFiles()), 0)
		s.wantFindings("")
	})
}

func TestDoctorRemovesOnlyAbandonedProbes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startFolderSite(t, 1)
		for _, id := range []uint64{1, 2} {
			_, err := s.probe(&pb.FolderProbe{Id: id, Step: "write"})
			s.check(err)
		}
		files := s.probeFiles()
		s.write("shared/main/.other", "kept")
		for _, file := range []string{files[0], s.path("shared/main/.other")} {
			s.check(os.Chtimes(file, time.Time{}, time.Unix(1, 0)))
		}
		s.wantFindings("")
		s.wantEqual("files left", s.probeFiles(), files[1:])
		s.wantEqual("another old file", s.read("shared/main/.other"), "kept")
	})
}

func TestDoctorReportsFailedProbes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startFolderSite(t, 1)
		for _, invalid := range []*pb.FolderProbe{
			{Step: "write"},
			{Id: 1, Step: "read"},
			{Id: 1, Step: "find", Nodes: []string{"a/b"}},
			{Id: 1, Step: "find", Nodes: strings.Fields(strings.Repeat("a ", 257))},
		} {
			if _, err := s.probe(invalid); !errors.Is(err, fault.Invalid) {
				t.Errorf("%v: got %v, want invalid", invalid, err)
			}
		}
		// Unlike permissions, this also stops root.
		s.check(os.Mkdir(s.path("shared/main/.acquired-doctor-0000000000000001-node1"), 0o700))
		folders, err := s.probe(&pb.FolderProbe{Id: 1, Step: "write"})
		s.check(err)
		want := finding{"node1", "store", "it cannot write to store main in " + s.path("node1/main") + ": is a directory", writeAdvice}
		s.wantEqual("findings", diagnoseFolder([]nodeFolder{{"node1", folders[0]}}, nil, nil), []finding{want})
	})
}

func TestDoctorGivesUpOnAHungFolder(t *testing.T) {
	if testing.Short() {
		t.Skip("a blocked system call needs real time")
	}
	t.Parallel()
	s := startFolderSite(t, 1)
	pipe := s.path("shared/main/.acquired-doctor-0000000000000001-node1")
	s.check(syscall.Mkfifo(pipe, 0o600)) // opening it blocks until it has a reader
	node := pb.NewClusterClient(s.client.Node(servertest.Address("node1")))
	res, err := node.Doctor(t.Context(), &pb.DoctorRequest{FolderProbe: &pb.FolderProbe{Id: 1, Step: "write"}})
	s.check(err)
	s.wantEqual("error", res.Folders[0].Error, "the file system did not answer within 4.5s")
	_, err = os.ReadFile(pipe)
	s.check(err)
}

func TestDoctorAllowsForStaleCaches(t *testing.T) {
	groups := groupByFolder([]nodeFolder{
		{"node1", &pb.ProbedFolder{Found: []string{"node1"}}},
		{"node2", &pb.ProbedFolder{Found: []string{"node2"}}},
		{"node3", &pb.ProbedFolder{Found: threeNodes}},
	})
	if len(groups) != 1 {
		t.Errorf("got %v, want one folder", groups)
	}
}
