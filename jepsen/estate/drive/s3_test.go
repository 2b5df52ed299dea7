package drive

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"

	"acquired/client/drive"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// front stands before a real store. It notes credentials of the cluster, and can make the store look
// full, or its objects archived, because none of the test stores has an archive.
type front struct {
	sawCredential, archived, full atomic.Bool
	heads                         atomic.Int32
	// archivesProbes archives the objects with which tiers are tested. A request to retrieve one gets restoreStatus.
	archivesProbes atomic.Bool
	restoreStatus  atomic.Int32
}

func (f *front) start(t *testing.T, store string) string {
	proxy := httputil.NewSingleHostReverseProxy(testutil.Must(url.Parse(store)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Header.Get("Authorization"), "Bearer") {
			f.sawCredential.Store(true)
		}
		if r.Method == http.MethodHead {
			f.heads.Add(1)
		}
		if f.full.Load() && r.Method == http.MethodPut {
			w.WriteHeader(http.StatusInsufficientStorage)
			return
		}
		probe := f.archivesProbes.Load() && strings.Contains(r.URL.Path, "/probe/retrieval-") && !strings.HasSuffix(r.URL.Path, ".ok")
		switch archived := probe || f.archived.Load() && strings.Contains(r.URL.Path, "/o/"); {
		case r.URL.Query().Has("restore") && probe:
			w.WriteHeader(int(f.restoreStatus.Load()))
			return
		case r.URL.Query().Has("restore"):
			f.archived.Store(false)
			w.WriteHeader(http.StatusAccepted)
			return
		case archived && r.Method == http.MethodHead:
			w.Header().Set("X-Amz-Storage-Class", "GLACIER")
		case archived && r.Method == http.MethodGet:
			http.Error(w, "<Error><Code>InvalidObjectState</Code></Error>", http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func createBucket(t *testing.T, store *estate.Server, name string) {
	create := store.Command("curl", "-fsS", "-X", "PUT", "--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
		"--user", store.Getenv("AWS_ACCESS_KEY_ID")+":"+store.Getenv("AWS_SECRET_ACCESS_KEY"), store.Getenv("S3")+"/"+name)
	if output, err := create.CombinedOutput(); err != nil {
		t.Fatalf("create bucket %s: %v\n%s", name, err, output)
	}
}

func TestS3Store(t *testing.T) {
	estate.EachStore(t, func(t *testing.T, _ string, store *estate.Server) {
		key, secret := store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY")
		createBucket(t, store, "drives")
		var f front
		s := newSite(t, 1, &pb.PutStoreRequest{SecretAccessKey: secret, Store: &pb.StoreSettings{
			Name: "main", Endpoint: f.start(t, store.Getenv("S3")), AccessKeyId: key, Bucket: "drives",
			Tiers: []*pb.StorageTier{{Name: "hot"}, {Name: "cold", WaitSeconds: 12 * 3600}},
		}})
		for _, c := range storeTests {
			t.Log(c.name)
			c.test(s, run7+"/"+c.name+"/")
		}
		s.verify()
		equal(t, "the store saw a credential", f.sawCredential.Load(), false)
		listedBatch(s, &f)
		fullStore(s, &f)
		coldFiles(s, &f)
		laxStore(s, store)
		secondAddress(s, &pb.StoreSettings{Endpoint: store.Getenv("S3"), AccessKeyId: key}, secret)
		createBucket(t, store, "glacier")
		archiveIsTested(s, &f, &pb.StoreSettings{Endpoint: f.start(t, store.Getenv("S3")), AccessKeyId: key, Bucket: "glacier"}, secret)
		directAndRelayed(s)
	})
}

// listedBatch loses one upload of a batch that is large enough to be checked with a listing.
func listedBatch(s *site, f *front) {
	source, uploads := s.local([]byte("x")), make([]drive.Upload, 100)
	for i := range uploads {
		uploads[i] = drive.Upload{Source: source, Path: fmt.Sprint(run7, "/batch/", i)}
	}
	var sent atomic.Int32
	defer s.interceptWith(func(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
		if sent.Add(1) == 50 {
			return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
		}
		return send(req)
	})()
	f.heads.Store(0)
	s.want("one is lost", errOf(s.files(s.rosa).Put(s.t.Context(), drive.Each(uploads...))), fault.Conflict, "incomplete")
	equal(s.t, "the store was asked for most objects singly", f.heads.Load() > 50, false)
	s.want("the folder", errOf(s.rosa.Drive.Stat(s.t.Context(), &pb.StatFileRequest{Path: run7 + "/batch"})), fault.NotFound)
	equal(s.t, "files", testutil.Must(s.files(s.rosa).Put(s.t.Context(), drive.Each(uploads...))).Files, 100)
	equal(s.t, "requests", sent.Load(), 101)
}

func fullStore(s *site, f *front) {
	s.put(run7+"/kept", []byte("old"))
	f.full.Store(true)
	s.want("put", errOf(s.tryPut(s.rosa, run7+"/kept", s.local([]byte("new")))), fault.Exhausted, "no space")
	s.wantContent(run7+"/kept", []byte("old"))
	f.full.Store(false)
	s.put(run7+"/kept", []byte("new"))
	s.wantContent(run7+"/kept", []byte("new"))
}

// laxFront makes a store ignore the checksums of uploads and the session policies of keys: it removes them,
// and signs the request again.
func laxFront(t *testing.T, store *estate.Server) string {
	target, key, secret := testutil.Must(url.Parse(store.Getenv("S3"))), store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY")
	server := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(proxied *httputil.ProxyRequest) {
		r := proxied.Out
		r.URL.Scheme, r.URL.Host = target.Scheme, target.Host
		switch query := r.URL.Query(); {
		case r.Method == http.MethodPut:
			maps.DeleteFunc(query, func(name string, _ []string) bool { return strings.HasPrefix(name, "X-Amz-") })
			r.URL.RawQuery = query.Encode()
			// Without a Content-Type, SeaweedFS 4.18 stores an empty object if a body is cut off before its first byte.
			maps.DeleteFunc(r.Header, func(name string, _ []string) bool { return name != "Content-Type" })
			r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
			*r = *signer.SignV4(*r, key, secret, "", "us-east-1")
		case r.Method == http.MethodPost && r.URL.Path == "/":
			form := testutil.Must(url.ParseQuery(string(testutil.Must(io.ReadAll(r.Body)))))
			form.Del("Policy")
			body := form.Encode()
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
			r.Header = http.Header{"Content-Type": r.Header["Content-Type"], "X-Amz-Content-Sha256": {fmt.Sprintf("%x", sha256.Sum256([]byte(body)))}}
			*r = *signer.SignV4STS(*r, key, secret, "us-east-1")
		}
	}})
	t.Cleanup(server.Close)
	return server.URL
}

func laxStore(s *site, store *estate.Server) {
	const at, dataset = "/drive/physics/lax", "/data/sky"
	ctx, admin := s.t.Context(), s.Operator()
	createBucket(s.t, store, "lax")
	put := testutil.Must(admin.Bucket.PutStore(ctx, &pb.PutStoreRequest{SecretAccessKey: store.Getenv("AWS_SECRET_ACCESS_KEY"), Store: &pb.StoreSettings{
		Name: "lax", Endpoint: laxFront(s.t, store), AccessKeyId: store.Getenv("AWS_ACCESS_KEY_ID"), RoleArn: store.Getenv("ROLE"), Bucket: "lax", Prefix: "drives/",
	}}))
	equal(s.t, "direct uploads", put.Features.DirectUploads, false)
	testutil.Must(s.mia.Drive.Create(ctx, &pb.CreateDriveRequest{Path: at, Tier: "lax"}))
	onlySignedBytes(s, at+"/")

	s.Make(dataset)
	testutil.Must(admin.Bucket.Place(ctx, &pb.PlaceDatasetRequest{Path: dataset, Store: "lax", Bucket: "lax", Prefix: "survey/"}))
	s.want("lend", errOf(admin.Bucket.Lend(ctx, &pb.LendRequest{Path: dataset})), fault.Conflict, "drive sign")
	equal(s.t, "loans", len(testutil.Must(admin.Bucket.Lent(ctx, &pb.LentRequest{Path: dataset})).Loans), 0)
	s.http("GET", testutil.Must(admin.Bucket.SignObjects(ctx, &pb.SignObjectsRequest{Path: dataset, Names: []string{"missing"}})).Urls[0], "", 404)
}

func coldFiles(s *site, f *front) {
	const archive = "/drive/physics/archive"
	testutil.Must(s.mia.Drive.Create(s.t.Context(), &pb.CreateDriveRequest{Path: archive, Tier: "cold"}))
	s.put(archive+"/f", []byte("cold"))
	f.archived.Store(true)
	d := drive.Download{Path: archive + "/f", Target: filepath.Join(s.t.TempDir(), "f")}
	s.want("get", errOf(s.files(s.rosa).Get(s.t.Context(), drive.Each(d))), fault.Conflict, "archived", "12h")
	d.Wait = true
	s.want("get and wait", errOf(s.files(s.rosa).Get(s.t.Context(), drive.Each(d))), "")
	equal(s.t, "content", string(testutil.Must(os.ReadFile(d.Target))), "cold")
}

func directAndRelayed(s *site) {
	s.put(run7+"/a.svg", []byte("<svg/>"))
	_, link := s.link(&pb.CreateShareRequest{Path: run7 + "/a.svg"})
	redirected := s.http("GET", s.http("GET", link, "", 302).Header.Get("Location"), "", 200)
	equal(s.t, "SVG from the store", redirected.Header.Get("Content-Type")+" "+redirected.Header.Get("Content-Disposition"),
		"application/octet-stream attachment; filename=a.svg")
	direct := s.sign(run7 + "/a.svg")

	testutil.Must(s.mia.Drive.Change(s.t.Context(), &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{Relay: new(true)}}))
	defer s.interceptWith(func(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
		if req.URL.Host != "node1:7404" {
			s.t.Errorf("a transfer of a relayed drive goes to %s", req.URL.Host)
		}
		return send(req)
	})()
	large := bytes.Repeat([]byte("relayed "), 17*mebibyte/8)
	s.put(run7+"/large", large)
	s.wantContent(run7+"/large", large)
	s.http("GET", link, "", 200)
	relayed := s.sign(run7 + "/a.svg")

	s.removeRosa()
	s.http("GET", direct.Url, "", 200)
	s.http("GET", relayed.Url, "", 403)
	s.want("a new URL", errOf(s.rosa.Drive.Sign(s.t.Context(), &pb.SignDownloadRequest{Files: []*pb.StatFileRequest{{Path: run7 + "/a.svg"}}})), fault.NotFound)
}
