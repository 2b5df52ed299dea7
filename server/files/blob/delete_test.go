package blob

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"acquired/jepsen/estate"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// roundTripFunc is a gateway in front of a service.
type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

func answer(req *http.Request, status int) (*http.Response, error) {
	return &http.Response{StatusCode: status, Body: http.NoBody, Request: req}, nil
}

// through returns a new client for the same bucket, whose requests pass a gateway.
func through(s *S3, gateway roundTripFunc) *S3 {
	config := s.config
	config.Transport = gateway
	return must(NewS3(config))
}

// newBucket creates a bucket, and returns a client for a prefix of it.
func newBucket(t *testing.T, server *estate.Server, bucket string, options minio.MakeBucketOptions) *S3 {
	s := must(NewS3(S3Config{
		Name: bucket, Endpoint: server.Getenv("S3"), PublicEndpoint: server.Getenv("S3"), Region: "us-east-1", Bucket: bucket, Prefix: "site/",
		AccessKeyID: server.Getenv("AWS_ACCESS_KEY_ID"), SecretKey: server.Getenv("AWS_SECRET_ACCESS_KEY"), Transport: NewTransport(),
	}))
	wantKind(t, "make bucket", s.core.MakeBucket(t.Context(), bucket, options), "")
	return s
}

func newVersionedBucket(t *testing.T, server *estate.Server, bucket string) *S3 {
	s := newBucket(t, server, bucket, minio.MakeBucketOptions{})
	wantKind(t, "enable versioning", s.core.EnableVersioning(t.Context(), bucket), "")
	return s
}

// without returns a client for the same bucket, with a key to which the service denies some actions.
func without(server *estate.Server, s *S3, actions ...string) *S3 {
	everything := []string{"arn:aws:s3:::*"}
	policy := must(json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": []statement{
		{Effect: "Allow", Action: []string{"s3:*"}, Resource: everything},
		{Effect: "Deny", Action: actions, Resource: everything},
	}}))
	config := s.config
	config.STSEndpoint, config.RoleARN = config.Endpoint, server.Getenv("ROLE")
	key := must(must(NewS3(config)).askSTSWithBackoff(context.Background(), "limited", string(policy), MinKeyLifetime)).Key
	config.AccessKeyID, config.SecretKey, config.SessionToken = key.AccessKeyID, key.SecretAccessKey, key.SessionToken
	return must(NewS3(config))
}

// wantVersions compares all that the bucket has, as sorted keys. That of a delete marker ends in " marker".
func wantVersions(t *testing.T, s *S3, want ...string) {
	t.Helper()
	var got []string
	for version := range s.core.ListObjectsIter(t.Context(), s.config.Bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		wantKind(t, "list versions", version.Err, "")
		key := strings.TrimPrefix(version.Key, s.config.Prefix)
		if version.IsDeleteMarker {
			key += " marker"
		}
		got = append(got, key)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("the bucket has %q, want %q", got, want)
	}
}

func wantKept(t *testing.T, err error, why, part string) {
	t.Helper()
	if whyKept(err) != why || !strings.Contains(err.Error(), part) {
		t.Fatalf("got %v (%q), want an object that is kept as %q, and a mention of %q", err, whyKept(err), why, part)
	}
}

func hideBehindMarker(t *testing.T, s *S3, key string) {
	t.Helper()
	wantKind(t, "hide "+key, s.core.RemoveObject(t.Context(), s.config.Bucket, s.config.Prefix+key, minio.RemoveObjectOptions{}), "")
}

func TestDeletionAndPrivacy(t *testing.T) {
	estate.EachLockingStore(t, func(t *testing.T, kind string, server *estate.Server) {
		testDeletion(t, server)
		testLockedDeletion(t, server)
		testLimitedDeletion(t, kind, server)
		testPrivacy(t, server)
		if kind == "ceph" {
			testTenants(t, server)
		}
	})
}

func testDeletion(t *testing.T, server *estate.Server) {
	t.Run("a bucket without versioning costs one more request", func(t *testing.T) {
		s := newBucket(t, server, "plain", minio.MakeBucketOptions{})
		put(t, s, "a", []byte("a"))
		put(t, s, "b", []byte("b"))
		var requests atomic.Int32
		counted := through(s, func(req *http.Request) (*http.Response, error) {
			requests.Add(1)
			return s.config.Transport.RoundTrip(req)
		})
		wantKind(t, "delete", counted.Delete(t.Context(), "a", "b", "never"), "")
		if got := requests.Load(); got != 4 {
			t.Errorf("deleting 3 keys took %d requests, want 4", got)
		}
		wantVersions(t, s)
	})

	t.Run("all versions and markers go, and no other key", func(t *testing.T) {
		s, ctx := newBucket(t, server, "versions", minio.MakeBucketOptions{}), t.Context()
		put(t, s, "a.tar", []byte("before versioning"))
		wantKind(t, "enable versioning", s.core.EnableVersioning(ctx, "versions"), "")
		for _, key := range []string{"a.tar", "a.tar.age", "a.tar/inside", "hidden", "hidden", "marked"} {
			put(t, s, key, []byte(key))
		}
		hideBehindMarker(t, s, "hidden")
		hideBehindMarker(t, s, "marked")
		put(t, s, "marked", []byte("again"))
		if got := must(s.ListHidden(ctx, "")); !slices.Equal(got, []string{"hidden"}) {
			t.Errorf("the hidden keys are %q", got)
		}
		wantKind(t, "read a hidden object", must(s.GetHidden(ctx, "hidden")).Close(), "")
		for range 2 {
			wantKind(t, "delete", s.Delete(ctx, "a.tar", "hidden", "marked", "never"), "")
			wantVersions(t, s, "a.tar.age", "a.tar/inside")
		}
		wantKind(t, "suspend versioning", s.core.SuspendVersioning(ctx, "versions"), "")
		put(t, s, "a.tar.age", []byte("while suspended"))
		wantKind(t, "delete", s.Delete(ctx, "a.tar.age", "a.tar/inside"), "")
		wantVersions(t, s)
	})

	t.Run("a gateway's 404 is no deletion", func(t *testing.T) {
		s := newVersionedBucket(t, server, "gateway")
		put(t, s, "a", []byte("a"))
		broken := through(s, func(req *http.Request) (*http.Response, error) {
			if req.Method == http.MethodDelete {
				return answer(req, http.StatusNotFound)
			}
			return s.config.Transport.RoundTrip(req)
		})
		wantKind(t, "delete", broken.Delete(t.Context(), "a"), fault.Unavailable)
	})
}

func testLockedDeletion(t *testing.T, server *estate.Server) {
	t.Run("a locked object stays listed until its lock ends", func(t *testing.T) {
		s, ctx := newBucket(t, server, "locks", minio.MakeBucketOptions{ObjectLocking: true}), t.Context()
		for _, key := range []string{"free", "held", "retained"} {
			put(t, s, key, []byte(key))
		}
		hold := func(status minio.LegalHoldStatus) {
			wantKind(t, "legal hold", s.core.PutObjectLegalHold(ctx, "locks", "site/held", minio.PutObjectLegalHoldOptions{Status: &status}), "")
		}
		hold(minio.LegalHoldEnabled)
		// The key could bypass this mode, and must not.
		retention := minio.PutObjectRetentionOptions{Mode: new(minio.Governance), RetainUntilDate: new(time.Now().Add(time.Hour).Truncate(time.Second))}
		wantKind(t, "retention", s.core.PutObjectRetention(ctx, "locks", "site/retained", retention), "")
		for range 2 {
			wantKept(t, s.Delete(ctx, "held", "retained", "free"), keptLocked, "has locked")
			wantVersions(t, s, "held", "retained")
		}
		hold(minio.LegalHoldDisabled)
		wantKind(t, "delete after the hold", s.Delete(ctx, "held"), "")
		wantKept(t, s.Delete(ctx, "retained"), keptLocked, "retained")
		wantVersions(t, s, "retained")
	})

	t.Run("a bucket that locks everything passes the tests of a store", func(t *testing.T) {
		s, ctx := newBucket(t, server, "worm", minio.MakeBucketOptions{ObjectLocking: true}), t.Context()
		wantKind(t, "lock", s.core.SetObjectLockConfig(ctx, "worm", new(minio.Compliance), new(uint(1)), new(minio.Days)), "")
		wantKind(t, "probe the bucket", s.ProbeBucket(ctx, nil, &pb.StoreFeatures{}), "")
		wantKind(t, "probe the store", Probe(ctx, s), "")
		wantKind(t, "probe uploads", ProbeUpload(ctx, s, true), "")
		wantPrivate(t, s)
		wantKind(t, "stream", s.PutStream(ctx, "backup", strings.NewReader("state")), "")
		wantKept(t, s.Delete(ctx, "backup"), keptLocked, "backup")
		wantContent(t, s, "backup", []byte("state"))
	})
}

func testLimitedDeletion(t *testing.T, kind string, server *estate.Server) {
	const mayAsk, mayList, mayDelete = "s3:GetBucketVersioning", "s3:ListBucketVersions", "s3:DeleteObjectVersion"
	// MinIO lets a key that may list objects list their versions too.
	blind := []string{mayList}
	if kind == "minio" {
		blind = append(blind, "s3:ListBucket")
	}

	t.Run("without versioning, the key needs no permissions for versions", func(t *testing.T) {
		s := newBucket(t, server, "few-permissions", minio.MakeBucketOptions{})
		for _, denied := range [][]string{{mayAsk, mayDelete}, append([]string{mayAsk, mayDelete}, blind...)} {
			put(t, s, "a", []byte("a"))
			wantKind(t, "delete", without(server, s, denied...).Delete(t.Context(), "a", "never"), "")
			wantVersions(t, s)
		}
	})

	t.Run("a key that may not ask about versioning deletes versions", func(t *testing.T) {
		s := newVersionedBucket(t, server, "unasked")
		put(t, s, "a", []byte("a"))
		wantKind(t, "delete", without(server, s, mayAsk).Delete(t.Context(), "a"), "")
		wantVersions(t, s)
	})

	t.Run("a key that cannot delete versions hides the object once", func(t *testing.T) {
		for i, test := range []struct {
			denied []string
			named  string
		}{{[]string{mayDelete}, mayDelete}, {blind, mayList}, {append([]string{mayAsk}, blind...), mayList}} {
			s := newVersionedBucket(t, server, fmt.Sprint("hides-", i))
			put(t, s, "a", []byte("a"))
			limited := without(server, s, test.denied...)
			for range 2 {
				wantKept(t, limited.Delete(t.Context(), "a"), keptHidden, test.named)
				wantVersions(t, s, "a", "a marker")
			}
			// As after a restart, when nothing is known about the bucket.
			wantKept(t, without(server, s, test.denied...).Delete(t.Context(), "a"), keptHidden, test.named)
			wantKind(t, "delete with all permissions", s.Delete(t.Context(), "a"), "")
			if left := must(s.listVersions(t.Context(), "a")); len(left) > 0 {
				t.Errorf("%d versions are left", len(left))
			}
		}
	})

	t.Run("a key that may only add objects leaves no second test object", func(t *testing.T) {
		s := newBucket(t, server, "blind-add-only", minio.MakeBucketOptions{})
		limited := without(server, s, append([]string{mayAsk, mayDelete, "s3:DeleteObject"}, blind...)...)
		wantPrivate(t, limited)
		_, err := limited.ListHidden(t.Context(), "")
		wantKind(t, "list hidden objects", err, "")
		if left := keysOf(t, s, "", ""); len(left) != 1 {
			t.Errorf("the bucket has %q, want only the object of the privacy check", left)
		}
	})

	t.Run("a key that cannot delete", func(t *testing.T) {
		for _, s := range []*S3{newBucket(t, server, "add-only", minio.MakeBucketOptions{}), newVersionedBucket(t, server, "add-versions")} {
			put(t, s, "a", []byte("a"))
			wantKept(t, without(server, s, "s3:DeleteObject", mayDelete).Delete(t.Context(), "a"), keptUndeletable, "s3:DeleteObject")
			wantVersions(t, s, "a")
		}
	})
}
