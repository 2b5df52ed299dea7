package blob

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"acquired/jepsen/estate"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func wantPrivate(t *testing.T, s *S3) {
	t.Helper()
	if warning, err := s.CheckPrivate(t.Context(), ""); warning != "" || err != nil {
		t.Fatalf("got the warning %q and %v, want a private bucket", warning, err)
	}
}

func wantPublic(t *testing.T, s *S3, evidence string) {
	t.Helper()
	if warning, err := s.CheckPrivate(t.Context(), ""); !IsPublic(err) || !strings.Contains(err.Error(), evidence) {
		t.Fatalf("got the warning %q and %v, want a public bucket, and a mention of %q", warning, err, evidence)
	}
}

// publish lets anyone read the keys that match a pattern, and no others.
func publish(t *testing.T, s *S3, pattern string) {
	t.Helper()
	const policy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::%s/%s"]}]}`
	wantKind(t, "publish", s.core.SetBucketPolicy(t.Context(), s.config.Bucket, fmt.Sprintf(policy, s.config.Bucket, pattern)), "")
}

// answeringStrangers returns a client whose unsigned requests never reach the service.
func answeringStrangers(s *S3, status int) *S3 {
	return through(s, func(req *http.Request) (*http.Response, error) {
		if req.Header.Get("Authorization") == "" && !req.URL.Query().Has("X-Amz-Signature") {
			return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader("a page of the gateway")), Request: req}, nil
		}
		return s.config.Transport.RoundTrip(req)
	})
}

func testPrivacy(t *testing.T, server *estate.Server) {
	t.Run("every check looks again, and leaves nothing", func(t *testing.T) {
		s := newVersionedBucket(t, server, "opened")
		wantPrivate(t, s)
		publish(t, s, "website/*")
		wantPrivate(t, s)
		publish(t, s, "site/*")
		wantPublic(t, s, "without a key")
		wantVersions(t, s)
	})

	t.Run("a write-once bucket can be checked twice", func(t *testing.T) {
		s := newBucket(t, server, "once", minio.MakeBucketOptions{})
		addOnly := without(server, s, "s3:DeleteObject", "s3:DeleteObjectVersion")
		var written []string
		writeOnce := through(addOnly, func(req *http.Request) (*http.Response, error) {
			if req.Method == http.MethodPut {
				if slices.Contains(written, req.URL.Path) {
					return answer(req, http.StatusForbidden)
				}
				written = append(written, req.URL.Path)
			}
			return s.config.Transport.RoundTrip(req)
		})
		wantPrivate(t, writeOnce)
		wantPrivate(t, writeOnce)
	})

	t.Run("only a refusal proves privacy", func(t *testing.T) {
		s := newBucket(t, server, "masked", minio.MakeBucketOptions{})
		statuses := []int{http.StatusNotFound, http.StatusFound, http.StatusOK}
		for _, status := range statuses {
			wantPrivate(t, answeringStrangers(s, status))
		}
		publish(t, s, "*")
		for _, status := range statuses {
			wantPublic(t, answeringStrangers(s, status), "according to its policy")
		}
		limited := answeringStrangers(without(server, s, "s3:GetBucketPolicy"), http.StatusNotFound)
		if warning := must(limited.CheckPrivate(t.Context(), "")); !strings.Contains(warning, "s3:GetBucketPolicy") {
			t.Errorf("without the permission to read the policy: got the warning %q", warning)
		}
		_, err := answeringStrangers(s, http.StatusBadGateway).CheckPrivate(t.Context(), "")
		wantKind(t, "in an outage", err, fault.Unavailable)
	})
}

// testTenants uses a user of a tenant, as Ceph has for each project of OpenStack.
func testTenants(t *testing.T, server *estate.Server) {
	const tenant, id, secret = "0123456789abcdef0123456789abcdef", "TENANTKEY00000000001", "secret-of-the-tenant"
	create := server.Command("radosgw-admin", "-c", filepath.Join(server.Dir, "ceph.conf"), "user", "create",
		"--tenant", tenant, "--uid", "ops", "--display-name", "ops", "--access-key", id, "--secret", secret)
	if output, err := create.CombinedOutput(); err != nil {
		t.Fatalf("create a user: %v\n%s", err, output)
	}
	// A private bucket outside the tenant has the same name as one of the tenant's, so strangers get 403 for that name.
	config := newBucket(t, server, "namesake", minio.MakeBucketOptions{}).config
	config.AccessKeyID, config.SecretKey = id, secret
	newTenantBucket := func(t *testing.T, name string) *S3 {
		config.Bucket = name
		s := must(NewS3(config))
		wantKind(t, "make bucket", s.core.MakeBucket(t.Context(), name, minio.MakeBucketOptions{}), "")
		return s
	}
	for _, name := range []string{"namesake", "a-name-that-is-too-long-together-with-its-tenant"} {
		t.Run("the tenant's bucket "+name, func(t *testing.T) {
			s := newTenantBucket(t, name)
			wantPrivate(t, s)
			publish(t, s, "*")
			wantPublic(t, s, "under the name")
			wantKind(t, "the tests of a store", s.ProbeBucket(t.Context(), nil, &pb.StoreFeatures{}), fault.Conflict)
			wantPublic(t, answeringStrangers(s, http.StatusNotFound), "according to its policy")
			wantVersions(t, s)
		})
	}
	t.Run("deleting a tenant's versions", func(t *testing.T) {
		s := newTenantBucket(t, "versions")
		wantKind(t, "enable versioning", s.core.EnableVersioning(t.Context(), "versions"), "")
		put(t, s, "a", []byte("first"))
		put(t, s, "a", []byte("second"))
		wantVersions(t, s, "a", "a")
		wantKind(t, "delete", s.Delete(t.Context(), "a"), "")
		wantVersions(t, s)
	})
	t.Run("a public ACL", func(t *testing.T) {
		s := newTenantBucket(t, "by-acl")
		wantPrivate(t, answeringStrangers(s, http.StatusNotFound))
		header := http.Header{"X-Amz-Acl": {"public-read"}}
		address := must(s.core.PresignHeader(t.Context(), http.MethodPut, "by-acl", "", MinKeyLifetime, map[string][]string{"acl": {""}}, header))
		if status := must(s.send(t.Context(), Request{Method: http.MethodPut, URL: address.String(), Header: header}, nil)); status != http.StatusOK {
			t.Fatalf("setting the ACL: got status %d", status)
		}
		wantPublic(t, answeringStrangers(s, http.StatusNotFound), "according to its ACL")
	})
}

func TestJudgePolicy(t *testing.T) {
	const (
		anyone  = `"Principal":"*"`
		reads   = `"Action":"s3:GetObject"`
		all     = `"Resource":"arn:aws:s3:::vault/*"`
		overTLS = `"Condition":{"Bool":{"aws:SecureTransport":"false"}}`
	)
	rule := func(effect string, elements ...string) string {
		return `{"Effect":"` + effect + `",` + strings.Join(elements, ",") + "}"
	}
	public := rule("Allow", anyone, reads, all)
	for statements, want := range map[string]policyVerdict{
		public: policyPublic,
		rule("Allow", `"Principal":{"AWS":"*"}`, `"Action":["S3:Get*"]`, `"Resource":"*"`):             policyPublic,
		rule("Allow", anyone, `"Action":"*"`, `"Resource":"arn:aws:s3::centre:vault/s?te/*"`):          policyPublic,
		public + "," + rule("Deny", anyone, `"Action":"s3:*"`, all, overTLS):                           policyPublic,
		public + "," + rule("Deny", anyone, reads, `"Resource":"arn:aws:s3:::vault/site/*"`):           policyPrivate,
		rule("Allow", anyone, reads, `"Resource":"arn:aws:s3:::vault/website/*"`):                      policyPrivate,
		rule("Allow", anyone, `"Action":"s3:ListBucket"`, all):                                         policyPrivate,
		rule("Allow", `"Principal":{"AWS":["arn:aws:iam::centre:user/ops"]}`, reads, all):              policyPrivate,
		rule("Deny", anyone, `"Action":"s3:*"`, all, overTLS):                                          policyPrivate,
		rule("Allow", anyone, reads, all, `"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}`): policyUnclear,
		rule("Allow", `"NotPrincipal":{"AWS":"arn:aws:iam::centre:user/ops"}`, reads, all):             policyUnclear,
		rule("Allow", anyone, `"NotAction":"s3:PutObject"`, all):                                       policyUnclear,
		"no JSON": policyUnclear,
	} {
		if got := judgePolicy(`{"Statement":[`+statements+`]}`, "vault/site/a:b"); got != want {
			t.Errorf("%s: got verdict %d, want %d", statements, got, want)
		}
	}
}
