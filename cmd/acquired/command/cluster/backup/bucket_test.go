//go:build !quick

package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/client"
	"acquired/jepsen/estate"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/servertest"
)

// lockingBucket is a destination in a bucket with versions and object lock, and a storage admin's view of it.
type lockingBucket struct {
	Destination
	t     *testing.T
	name  string
	admin *minio.Client
	store *estate.Server
}

func newLockingBucket(t *testing.T, store *estate.Server, name string) *lockingBucket {
	endpoint, id, secret := store.Getenv("S3"), store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY")
	admin := must(minio.New(strings.TrimPrefix(endpoint, "http://"), &minio.Options{Creds: credentials.NewStaticV4(id, secret, ""), Region: "us-east-1"}))
	must(0, admin.MakeBucket(t.Context(), name, minio.MakeBucketOptions{ObjectLocking: true}))
	to := must(newBucket("s3://"+name+"/site", endpoint, "us-east-1", id, secret, func(warning string) { t.Error(warning) }))
	return &lockingBucket{to, t, name, admin, store}
}

// refusingToDelete returns the same destination behind a gateway that refuses every deletion of one file.
func (b *lockingBucket) refusingToDelete(file string) Destination {
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(b.store.Getenv("S3"))))
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete && strings.Contains(r.URL.Path, file) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	b.t.Cleanup(gateway.Close)
	id, secret := b.store.Getenv("AWS_ACCESS_KEY_ID"), b.store.Getenv("AWS_SECRET_ACCESS_KEY")
	return must(newBucket("s3://"+b.name+"/site", gateway.URL, "us-east-1", id, secret, func(warning string) { b.t.Error(warning) }))
}

func (b *lockingBucket) hold(file string, status minio.LegalHoldStatus) {
	must(0, b.admin.PutObjectLegalHold(b.t.Context(), b.name, "site/"+file, minio.PutObjectLegalHoldOptions{Status: &status}))
}

// hide deletes a file as earlier releases did.
func (b *lockingBucket) hide(file string) {
	must(0, b.admin.RemoveObject(b.t.Context(), b.name, "site/"+file, minio.RemoveObjectOptions{}))
}

// wantStored compares the files with a prefix of which the bucket has bytes, whether they are hidden or not.
func (b *lockingBucket) wantStored(prefix string, want ...string) {
	b.t.Helper()
	var got []string
	for version := range b.admin.ListObjectsIter(b.t.Context(), b.name, minio.ListObjectsOptions{Prefix: "site/" + prefix, Recursive: true, WithVersions: true}) {
		must(0, version.Err)
		if !version.IsDeleteMarker {
			got = append(got, strings.TrimPrefix(version.Key, "site/"))
		}
	}
	if !slices.Equal(got, want) {
		b.t.Fatalf("the bucket has %q, want %q", got, want)
	}
}

func TestBucketsWithVersionsAndLocks(t *testing.T) {
	estate.EachLockingStore(t, func(t *testing.T, _ string, store *estate.Server) {
		operator := servertest.Start(t, servertest.Options{Nodes: 1}).Operator()
		t.Run("retention", func(t *testing.T) { testRetentionInBucket(t, operator, newLockingBucket(t, store, "backups")) })
		t.Run("prune", func(t *testing.T) { testPruneInBucket(t, operator, newLockingBucket(t, store, "audit")) })
		t.Run("many locks", func(t *testing.T) { testRefusalsAreBounded(t, newLockingBucket(t, store, "held")) })
	})
}

func testRetentionInBucket(t *testing.T, operator *client.Client, b *lockingBucket) {
	ctx := t.Context()
	var log bytes.Buffer
	s := Schedule{Cluster: "c", API: operator.Cluster, To: b, Keep: 2, Log: slog.New(slog.NewTextHandler(&log, nil))}
	plant := func(hoursAgo time.Duration) string {
		name := s.namePrefix() + time.Now().UTC().Add(-hoursAgo*time.Hour).Format(timeInName) + ".tar"
		must(0, b.put(ctx, name, strings.NewReader("state")))
		return name
	}
	hiddenOld, locked, _, kept, hiddenRecent := plant(5), plant(4), plant(3), plant(2), plant(1)
	b.hide(hiddenOld)
	b.hide(hiddenRecent)
	b.hold(locked, minio.LegalHoldEnabled)

	// The recent hidden backup neither counts for --keep, nor is deleted.
	saved := must(s.Once(ctx))
	b.wantStored("", locked, kept, hiddenRecent, saved)
	if !strings.Contains(log.String(), "has locked a version of "+locked) {
		t.Errorf("the log does not name the locked backup: %s", &log)
	}
	b.hold(locked, minio.LegalHoldDisabled)
	must(0, s.deleteOutdated(ctx, saved))
	b.wantStored("", kept, hiddenRecent, saved)

	outage := fmt.Errorf("%w: %w", errSnapshot, fault.Unserved(fault.Definite, "no node answers"))
	if err := b.put(ctx, "unfinished", iotest.ErrReader(outage)); !errors.Is(err, fault.Unavailable) {
		t.Errorf("an outage of the cluster has lost its kind: %v", err)
	}

	const public = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::backups/*"}]}`
	must(0, b.admin.SetBucketPolicy(ctx, b.name, public))
	if _, err := s.Once(ctx); !blob.IsPublic(err) {
		t.Errorf("after the bucket has become public: got %v", err)
	}
	b.wantStored("", kept, hiddenRecent, saved)
}

func testPruneInBucket(t *testing.T, operator *client.Client, b *lockingBucket) {
	ctx, api := client.WithRead(t.Context(), client.Latest), operator.Ledger
	end := func() *pb.AuditPosition {
		return must(api.ExportAudit(ctx, &pb.ExportAuditRequest{UntilUnixNanos: 1})).After
	}
	var files []string
	for _, code := range []string{"USD", "EUR", "CHF"} {
		must(api.CreateAsset(ctx, &pb.CreateAssetRequest{Code: code}))
		must(ArchiveAudit(ctx, api, b, math.MaxInt64, false))
		files = append(files, auditFile(end()))
	}
	prune := func() (uint64, error) { return must(OpenAudit(ctx, api, b, end())).Prune(ctx, math.MaxInt64) }

	// The newer files lead to one that the bucket keeps, so they stay too.
	if _, err := must(OpenAudit(ctx, api, b.refusingToDelete(files[0]), end())).Prune(ctx, math.MaxInt64); err == nil {
		t.Fatal("pruned a file that cannot be deleted")
	}
	b.wantStored("audit-", files...)

	b.hold(files[1], minio.LegalHoldEnabled)
	for range 2 {
		if _, err := prune(); err == nil || !strings.Contains(err.Error(), "still has 2 pruned files") {
			t.Fatalf("with a locked file: got %v", err)
		}
		b.wantStored("audit-", files[1:]...)
	}
	b.hold(files[1], minio.LegalHoldDisabled)
	b.hide(files[1])
	b.hide(files[2])
	if deleted := must(prune()); deleted != 2 {
		t.Errorf("deleted %d hidden files, want 2", deleted)
	}
	b.wantStored("audit-")
}

func testRefusalsAreBounded(t *testing.T, b *lockingBucket) {
	ctx := t.Context()
	var backups []stored
	for i := range maxRefusals + 1 {
		name := fmt.Sprint("backup-", i)
		must(b.admin.PutObject(ctx, b.name, "site/"+name, strings.NewReader("x"), 1, minio.PutObjectOptions{SendContentMd5: true, LegalHold: minio.LegalHoldEnabled}))
		backups = append(backups, stored{name: name})
	}
	counted := &countedRemovals{Destination: b}
	var result removal
	result.removeAll(ctx, counted, backups)
	if counted.calls != maxRefusals || result.left != maxRefusals+1 || result.failure != nil {
		t.Errorf("got %+v after %d attempts, want %d attempts and all backups left", result, counted.calls, maxRefusals)
	}
}

type countedRemovals struct {
	Destination
	calls int
}

func (c *countedRemovals) remove(ctx context.Context, name string) error {
	c.calls++
	return c.Destination.remove(ctx, name)
}
