package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// TestRebuildFromAScheduledBackup follows docs/runbooks/restore-a-backup.md after the loss of a cluster.
func TestRebuildFromAScheduledBackup(t *testing.T) {
	store, dir := estate.StartStore(t, "minio"), t.TempDir()
	id, secret := store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY")
	s3 := testutil.Must(minio.New(strings.TrimPrefix(store.Getenv("S3"), "http://"), &minio.Options{Creds: credentials.NewStaticV4(id, secret, "")}))
	if err := s3.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	write := func(name, content string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	identity := testutil.Must(age.GenerateX25519Identity())
	identityFile, contextFile := write("identity", identity.String()), filepath.Join(dir, "backup.context")

	lost := cluster.Start(t, cluster.Options{Nodes: 1})
	lost.Run("acl", "clause", "/", "--op", "View", "--everyone")
	lost.Run("ledger", "create-asset", "USD", "--scale", "2")
	lost.Run("ledger", "open-account", "/account/bank", "--asset", "USD", "--overdraft", "unlimited")
	lost.Run("ledger", "open-account", "/account/physics", "--asset", "USD")
	lost.Run("ledger", "transfer", "/account/bank", "/account/physics", "12.34")
	lost.Run("identity", "create", "/workload/backup", "--parents")
	lost.Run("acl", "create", "/role/backup", "--parents")
	lost.Run("acl", "grant", "/role/backup", "/workload/backup")
	lost.Run("identity", "vouch", "/workload/backup", "--context-file", contextFile)
	if lost.Command(t.Context(), "cluster", "backup", dir, "--context", contextFile).Run() == nil {
		t.Error("a principal without Backup saved one")
	}
	lost.Run("acl", "clause", "/", "--op", "Backup", "--to", "/role/backup")

	const publicRead = `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::public/*"]}]}`
	testutil.NoError(t, s3.MakeBucket(t.Context(), "public", minio.MakeBucketOptions{}))
	testutil.NoError(t, s3.SetBucketPolicy(t.Context(), "public", publicRead))
	for _, verb := range [][]string{{"cluster", "backup"}, {"audit", "archive", "--until", "-0s"}} {
		args := append(verb, "s3://public/site", "--s3", store.Getenv("S3"), "--key-file", write("s3", id+" "+secret))
		said, err := lost.Command(t.Context(), args...).CombinedOutput()
		if err == nil || !bytes.Contains(said, []byte("anyone can read bucket public")) {
			t.Errorf("%s printed %s and returned %v, want a refusal of the public bucket", verb, said, err)
		}
	}
	for object := range s3.ListObjectsIter(t.Context(), "public", minio.ListObjectsOptions{Recursive: true}) {
		t.Errorf("the public bucket has %s, want nothing", object.Key)
	}

	// doctor finds a store that has become public after it was tested.
	testutil.NoError(t, s3.SetBucketPolicy(t.Context(), "public", ""))
	lost.Run("drive", "store", "put", "main", "--s3", store.Getenv("S3"), "--bucket", "public", "--key-file", write("s3", id+" "+secret))
	testutil.NoError(t, s3.SetBucketPolicy(t.Context(), "public", publicRead))
	if said, _ := lost.Command(t.Context(), "cluster", "doctor").CombinedOutput(); !bytes.Contains(said, []byte("anyone can read bucket public")) {
		t.Errorf("doctor printed %s, want a finding about the public bucket", said)
	}
	lost.Run("drive", "store", "rm", "main")

	metrics := "127.0.0.1:" + strconv.Itoa(cluster.FreePorts(t, 1))
	schedule := lost.Command(context.Background(), "cluster", "backup", "s3://backups/site", "--s3", store.Getenv("S3"), "--key-file", write("s3", id+" "+secret),
		"--every", "1s", "--keep", "2", "--keep-daily", "0", "--recipient", identity.Recipient().String(), "--metrics", metrics, "--context", contextFile)
	schedule.Stderr = t.Output()
	if err := schedule.Start(); err != nil {
		t.Fatal(err)
	}
	defer schedule.Wait()
	defer schedule.Process.Signal(syscall.SIGTERM)
	var first string
	poll := testutil.Poller{Timeout: 5 * time.Minute, Interval: 100 * time.Millisecond}
	poll.Await(t, func() error {
		var names []string
		for object := range s3.ListObjectsIter(t.Context(), "backups", minio.ListObjectsOptions{Prefix: "site/acquired-"}) {
			names = append(names, object.Key)
		}
		if first == "" && len(names) > 0 {
			first = names[0]
		}
		if len(names) != 2 || names[0] == first {
			return fmt.Errorf("the bucket has %q, want the two newest backups", names)
		}
		return nil
	})
	response := testutil.Must(http.Get("http://" + metrics + "/metrics"))
	defer response.Body.Close()
	if text := testutil.Must(io.ReadAll(response.Body)); !regexp.MustCompile(`(?m)^acquired_backup_last_success_seconds [1-9]`).Match(text) {
		t.Errorf("the metrics are %s", text)
	}
	plain := write("plain.tar", lost.Run("cluster", "snapshot", "save", "-"))
	if lost.Command(t.Context(), "cluster", "snapshot", "restore", plain, "--yes", "--context", contextFile).Run() == nil {
		t.Error("a principal with only Backup restored one")
	}
	lost.Run("cluster", "snapshot", "inspect", plain)
	lost.Node("node1").Kill()

	// At most one more backup is under way, so the newest cannot be deleted.
	for object := range s3.ListObjectsIter(t.Context(), "backups", minio.ListObjectsOptions{Prefix: "site/acquired-"}) {
		first = object.Key
	}
	content := testutil.Must(io.ReadAll(testutil.Must(s3.GetObject(t.Context(), "backups", first, minio.GetObjectOptions{}))))
	if bytes.Contains(content, []byte("manifest.json")) {
		t.Error("the backup is not encrypted")
	}
	file, rebuilt := write("backup.tar.age", string(content)), cluster.Start(t, cluster.Options{})
	for name, args := range map[string][]string{
		"without its key": {file}, "that is cut short": {write("cut", string(content[:len(content)-1])), "--identity", identityFile},
	} {
		if rebuilt.Command(t.Context(), append([]string{"cluster", "snapshot", "inspect"}, args...)...).Run() == nil {
			t.Errorf("a backup %s passes inspection", name)
		}
	}
	rebuilt.Run("cluster", "snapshot", "inspect", file, "--identity", identityFile)
	rebuilt.Run("cluster", "snapshot", "restore", file, "--identity", identityFile, "--sealing-key", filepath.Join(lost.Node("node1").Folder(), "sealing.key"), "--yes")
	rebuilt.WantSameHash("node1", "node2", "node3")
	if got := rebuilt.Run("ledger", "balance", "/account/physics"); !strings.Contains(got, "12.34") {
		t.Errorf("the rebuilt cluster has %s", got)
	}
}
