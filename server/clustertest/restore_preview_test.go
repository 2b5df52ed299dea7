//go:build !quick

package clustertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/store/atrest/atresttest"
	"acquired/server/store/datadir"
)

func previewRestore(ctx context.Context, c *client.Client, node string, snapshot []byte, first *pb.SnapshotChunk) (*pb.RestoreSnapshotResponse, error) {
	stream, err := pb.NewClusterClient(c.Node(servertest.Address(node))).PreviewRestore(ctx)
	if err != nil {
		return nil, err
	}
	return uploadSnapshot(stream, snapshot, first)
}

// temporaryFiles returns the contents of the files that restores have in a node's temporary directory.
func temporaryFiles(t *testing.T, cluster *servertest.Cluster, node string) map[string][]byte {
	t.Helper()
	files := make(map[string][]byte)
	dir := os.DirFS(filepath.Join(cluster.DataDir(node), datadir.TemporaryFolder))
	err := fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && strings.HasPrefix(name, "restore-") {
			files[name], err = fs.ReadFile(dir, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func wantNoTemporaryFiles(t *testing.T, cluster *servertest.Cluster, node string) {
	t.Helper()
	for name := range temporaryFiles(t, cluster, node) {
		t.Errorf("%s is left in the temporary directory of %s", name, node)
	}
}

// randomHistory makes changes that a restore drops, ends or revives.
type randomHistory struct {
	*rand.Rand
	t *testing.T
	c *client.Client
}

const (
	historyQueue = "/queue/short"
	historyDrive = "/drive/lab/data"
)

func startRandomHistory(t *testing.T, cluster *servertest.Cluster, seed uint64) randomHistory {
	h := randomHistory{rand.New(rand.NewPCG(seed, 0)), t, cluster.Operator()}
	fill(t, h.c)
	cluster.Make("/user/mia", "/user/u0", "/user/u1", "/user/u2", "/data/d0", "/data/d1", "/data/d2", "/role/lab")
	ok, ctx := succeeds(t), t.Context()
	ok(h.c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: historyQueue}))
	ok(h.c.Bucket.PutStore(ctx, &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "main", Folder: true}}))
	ok(h.c.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/mia"}))
	ok(h.c.Drive.Create(ctx, &pb.CreateDriveRequest{Path: historyDrive}))
	return h
}

// step ignores refusals, which are part of a history too.
func (h randomHistory) step() {
	ctx, c := h.t.Context(), h.c
	user, at, operations := fmt.Sprint("/user/u", h.IntN(3)), fmt.Sprint("/data/d", h.IntN(3)), []string{"Read"}
	change := func(one *pb.Change) { _, _ = c.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{one}}) }
	steps := []func(){
		func() { _, _ = pay(ctx, c, fmt.Sprint("p", h.Uint64()), "/account/a", "1.00") },
		func() { change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: user}}}) },
		func() { change(servertest.Remove(user)) },
		func() { change(servertest.Apply(user, "/role/lab")) },
		func() {
			change(&pb.Change{Change: &pb.Change_Grant{Grant: &pb.GrantPermissionRequest{Path: at, Operations: operations, To: []string{user}}}})
		},
		func() {
			change(&pb.Change{Change: &pb.Change_Revoke{Revoke: &pb.RevokePermissionRequest{Path: at, Operations: operations, To: []string{user}}}})
		},
		func() {
			change(&pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: at, Operations: operations, To: []string{user}}}})
		},
		func() { _, _ = c.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: user}) },
		func() { _, _ = c.Identity.Revoke(ctx, &pb.RevokeRequest{Principal: user}) },
		func() { _, _ = c.Identity.Disable(ctx, &pb.DisableRequest{Principal: user}) },
		func() { _, _ = c.Identity.Enable(ctx, &pb.EnableRequest{Principal: user}) },
		func() {
			_, _ = c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: historyQueue, Command: []string{"true"}}}})
		},
		func() {
			if list, _ := c.Job.List(ctx, &pb.JobsRequest{}); len(list.GetJobs()) > 0 {
				_, _ = c.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{list.Jobs[h.IntN(len(list.Jobs))].Id}})
			}
		},
		func() { _, _ = c.Drive.Create(ctx, &pb.CreateDriveRequest{Path: historyDrive}) },
		func() { _, _ = c.Drive.Share(ctx, &pb.CreateShareRequest{Path: historyDrive, With: []string{user}}) },
		func() { _, _ = c.Drive.Remove(ctx, &pb.RemoveDriveRequest{Path: historyDrive}) },
		func() {
			if found, err := c.People.PreviewErasure(ctx, &pb.PreviewErasureRequest{User: user}); err == nil && h.IntN(3) == 0 {
				_, _ = c.People.Erase(ctx, &pb.ErasePersonRequest{Id: found.Subject.Id})
			}
		},
	}
	steps[h.IntN(len(steps))]()
}

func (h randomHistory) advance() {
	for range 5 + h.IntN(20) {
		h.step()
	}
	wait(h.t, 5*time.Second) // for erasures to finish
}

var restoreTime = regexp.MustCompile(`the restore of \S+`)

// previewThenRestore checks that the preview changes nothing, and that the restore then answers the same.
func previewThenRestore(t *testing.T, cluster *servertest.Cluster, snapshot []byte, options *pb.SnapshotChunk) (*pb.RestoreSnapshotResponse, error) {
	t.Helper()
	ctx, c := t.Context(), cluster.Operator()
	leader := leaderOf(t, c)
	hashes := func() string {
		res, err := c.Cluster.Hash(client.WithRead(ctx, client.Latest), &pb.HashRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(res.Nodes[0].Hash, " and audit head ", res.Nodes[0].GetAuditHead())
	}
	before := hashes()
	preview, refusal := previewRestore(ctx, c, leader, snapshot, options)
	if after := hashes(); after != before {
		t.Errorf("the preview changed the hash from %s to %s", before, after)
	}
	wantNoTemporaryFiles(t, cluster, leader)

	report, err := restoreWith(ctx, c, leader, snapshot, options)
	if fmt.Sprint(refusal) != fmt.Sprint(err) {
		t.Fatalf("the preview returned the error %v, and the restore %v", refusal, err)
	}
	if err != nil {
		return nil, err
	}
	report.Index, report.Hash = 0, ""
	report.Paused = slices.DeleteFunc(report.Paused, func(p *pb.PausedPart) bool { return !restoreTime.MatchString(p.Problem) })
	for _, part := range slices.Concat(preview.Paused, report.Paused) {
		part.Problem = restoreTime.ReplaceAllString(part.Problem, "the restore")
	}
	if diff := cmp.Diff(report, preview, protocmp.Transform()); diff != "" {
		t.Errorf("-restore +preview:\n%s", diff)
	}
	return preview, nil
}

func TestPreviewEqualsTheReportOfTheRestore(t *testing.T) {
	t.Parallel()
	seen := make(map[protoreflect.Name]bool)
	record := func(report *pb.RestoreSnapshotResponse, err error) {
		if err != nil {
			seen["refusal"] = true
			return
		}
		for field := range report.ProtoReflect().Range {
			seen[field.Name()] = true
		}
	}
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			t.Logf("seed %d", seed)
			options := servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
				c.FilesFolder = t.TempDir()
				if seed%2 == 1 {
					c.DiskKey = atresttest.Key('1')
				}
			}}
			cluster := servertest.Start(t, options)
			h := startRandomHistory(t, cluster, seed)
			var snapshots [][]byte
			for range 8 {
				h.advance()
				snapshots = append(snapshots, save(t, h.c, "node1"))
				h.advance()
				recent := snapshots[max(0, len(snapshots)-1-h.IntN(3))]
				record(previewThenRestore(t, cluster, recent, &pb.SnapshotChunk{ForgetRevocations: h.IntN(3) == 0, ReviveAccess: true}))
			}

			options.Cluster = "other"
			other, last := servertest.Start(t, options), snapshots[len(snapshots)-1]
			wait(t, 5*time.Second) // for its keys
			record(previewThenRestore(t, other, last, &pb.SnapshotChunk{}))
			record(previewThenRestore(t, other, last, &pb.SnapshotChunk{SealingKey: cluster.KeyEncryptionKey().Encode()}))
			record(previewThenRestore(t, other, last, &pb.SnapshotChunk{ForgetSecrets: true, ReviveAccess: true}))
		})
	}
	for _, part := range []protoreflect.Name{
		"refusal", "paused", "rebuild", "dropped_audit_lines", "still_revoked", "came_back", "dropped", "dropped_changes",
		"ended_certificates", "ended_shares", "lost_denials", "revived_grants", "revives_access",
	} {
		if !seen[part] {
			t.Errorf("no history led to %s", part)
		}
	}
}

func TestPreviewRefusesDamagedSnapshots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		c := cluster.Operator()
		fill(t, c)
		snapshot := save(t, c, "node1")
		altered := bytes.Replace(snapshot, []byte(inspect(t, snapshot).Hash), bytes.Repeat([]byte("0"), 64), 1)
		for name, damaged := range map[string][]byte{"empty": nil, "truncated": snapshot[:len(snapshot)/2], "altered": altered} {
			if _, err := previewRestore(t.Context(), c, "node1", damaged, &pb.SnapshotChunk{}); !errors.Is(err, fault.Invalid) {
				t.Errorf("%s: got %v, want a fault %s", name, err, fault.Invalid)
			}
			wantNoTemporaryFiles(t, cluster, "node1")
		}
	})
}

func TestAbandonedPreviewIsEncryptedAndThenDeleted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) { c.DiskKey = atresttest.Key('1') }})
		c := cluster.Operator()
		fill(t, c)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		stream, err := c.Cluster.PreviewRestore(ctx)
		if err != nil {
			t.Fatal(err)
		}
		const plaintext = "plaintext of a snapshot"
		manifest := save(t, c, "node1")[:4096]
		data := slices.Concat(manifest, bytes.Repeat([]byte(plaintext), 10_000))
		if err := stream.Send(&pb.SnapshotChunk{Data: data}); err != nil {
			t.Fatal(err)
		}
		wait(t, time.Second)
		stored := 0
		for name, content := range temporaryFiles(t, cluster, "node1") {
			stored += len(content)
			if bytes.Contains(content, []byte(plaintext)) {
				t.Errorf("%s is not encrypted", name)
			}
		}
		if stored < len(data) {
			t.Errorf("the node stored %d bytes, want at least %d", stored, len(data))
		}
		cancel()
		wait(t, time.Second)
		wantNoTemporaryFiles(t, cluster, "node1")
	})
}

func TestLowDiskRefusesThePreviewButNotTheRestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var minFree uint64
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) { c.Limits.MinFreeBytes = minFree }})
		c := cluster.Operator()
		fill(t, c)
		snapshot := save(t, c, "node1")
		cluster.StopNode("node1")
		minFree = 1 << 60
		cluster.StartNode("node1")
		cluster.WaitReady("node1")

		_, err := previewRestore(t.Context(), c, leaderOf(t, c), snapshot, &pb.SnapshotChunk{})
		if want := (answer{fault.Exhausted, "node1 has too little disk space"}); !want.is(err) {
			t.Errorf("got %v, want %v", err, want)
		}
		wantNoTemporaryFiles(t, cluster, "node1")
		if _, err := restore(t.Context(), c, "node1", snapshot); err != nil {
			t.Errorf("restore: %v", err)
		}
	})
}

func TestPreviewAssumesADrillWithoutBeginningIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), servertest.Start(t, servertest.Options{Nodes: 1}).Operator()
		fill(t, c)
		forced := &pb.BeginDrillRequest{Force: true}
		if _, err := c.Cluster.BeginDrill(ctx, forced); err != nil {
			t.Fatal(err)
		}
		snapshot := save(t, c, "node1")
		if _, err := previewRestore(ctx, c, "node1", snapshot, &pb.SnapshotChunk{}); err != nil {
			t.Errorf("during a drill: %v", err)
		}
		if _, err := c.Cluster.Resume(ctx, &pb.ResumeRequest{}); err != nil {
			t.Fatal(err)
		}

		if _, err := previewRestore(ctx, c, "node1", snapshot, &pb.SnapshotChunk{AssumeDrill: forced}); err != nil {
			t.Errorf("with a forced drill: %v", err)
		}
		for says, drill := range map[string]*pb.BeginDrillRequest{"saved during a drill": nil, "may be in use": {}} {
			_, err := previewRestore(ctx, c, "node1", snapshot, &pb.SnapshotChunk{AssumeDrill: drill})
			if want := (answer{fault.Conflict, says}); !want.is(err) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
		_, err := restoreWith(ctx, c, "node1", snapshot, &pb.SnapshotChunk{AssumeDrill: forced})
		if want := (answer{fault.Invalid, "only for PreviewRestore"}); !want.is(err) {
			t.Errorf("restore: got %v, want %v", err, want)
		}
	})
}
