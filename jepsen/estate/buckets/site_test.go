// Package buckets_test runs real agents and real S3 clients against real stores.
package buckets_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// site is a cluster with the sample users, and a store.
type site struct {
	*cluster.Cluster
	t     testing.TB
	store *estate.Server
	// s3 has the store's own key, which is also in keyFile.
	s3           *minio.Client
	dir, keyFile string
}

func newSite(t testing.TB, store *estate.Server, options cluster.Options, buckets ...string) *site {
	s := &site{Cluster: cluster.Start(t, options), t: t, store: store, dir: t.TempDir()}
	s.Run("acl", "load", "../../../docs/examples/universe.yaml", "--merge", "--demo")
	id, secret := store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY")
	s.keyFile = s.write("store.key", []byte(id+"\n"+secret+"\n"))
	s.s3 = s.client(id, secret, "")
	for _, name := range buckets {
		testutil.NoError(s.t, s.s3.MakeBucket(t.Context(), name, minio.MakeBucketOptions{}))
	}
	return s
}

func (s *site) client(id, secret, token string) *minio.Client {
	c, err := minio.New(strings.TrimPrefix(s.store.Getenv("S3"), "http://"), &minio.Options{Creds: credentials.NewStaticV4(id, secret, token), Region: "us-east-1"})
	testutil.NoError(s.t, err)
	return c
}

func (s *site) write(name string, content []byte) string {
	file := filepath.Join(s.dir, name)
	testutil.NoError(s.t, os.MkdirAll(filepath.Dir(file), 0o700))
	testutil.NoError(s.t, os.WriteFile(file, content, 0o600))
	return file
}

func (s *site) putStore(name string, flags ...string) []string {
	if !slices.Contains(flags, "--s3") {
		flags = append(flags, "--s3", s.store.Getenv("S3"))
	}
	return append([]string{"drive", "store", "put", name, "--key-file", s.keyFile}, flags...)
}

func (s *site) upload(c *minio.Client, bucket, key string, content []byte) error {
	_, err := c.PutObject(s.t.Context(), bucket, key, bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{PartSize: 5 << 20, DisableContentSha256: true})
	return err
}

func (s *site) list(c *minio.Client, bucket, prefix string) (keys []string, err error) {
	for object := range c.ListObjectsIter(s.t.Context(), bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if object.Err != nil {
			return nil, object.Err
		}
		keys = append(keys, object.Key)
	}
	return keys, nil
}

// isolated gives a program the test's home directory, and no AWS settings but those in env.
func (s *site) isolated(cmd *exec.Cmd, env ...string) *exec.Cmd {
	cmd.Env = append([]string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "ACQUIRED_CONTEXT=" + s.Context(), "AWS_EC2_METADATA_DISABLED=true",
	}, env...)
	return cmd
}

func (s *site) wantRefused(text string, args ...string) {
	s.t.Helper()
	testutil.WantRefused(s.t, s.Command(s.t.Context(), args...), text)
}

var poll = testutil.Poller{Timeout: 3 * time.Minute, Interval: 200 * time.Millisecond}
