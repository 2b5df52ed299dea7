package drive

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A storeFault handles a request in place of the store, to which it may pass it on.
type storeFault func(w http.ResponseWriter, r *http.Request, store http.Handler)

// faultySite reaches its bucket through a gateway.
type faultySite struct {
	*site
	settings *pb.PutStoreRequest
	// direct bypasses the gateway.
	direct *minio.Client
	fault  atomic.Pointer[storeFault]
	// inbox is a link that accepts files, which pass through a node.
	inbox string
}

func newFaultySite(t *testing.T, store *estate.Server, bucket string) *faultySite {
	s := &faultySite{settings: bucketStore(t, store, bucket)}
	proxy := httputil.NewSingleHostReverseProxy(testutil.Must(url.Parse(store.Getenv("S3"))))
	proxy.Transport = &http.Transport{DisableKeepAlives: true} // MinIO resets a connection after it has refused a write
	s.failWith(noFault)
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*s.fault.Load())(w, r, proxy) }))
	t.Cleanup(gateway.Close)
	s.settings.Store.Endpoint = gateway.URL
	keys := credentials.NewStaticV4(store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY"), "")
	s.direct = testutil.Must(minio.New(strings.TrimPrefix(store.Getenv("S3"), "http://"), &minio.Options{Creds: keys, Region: "us-east-1"}))
	s.site = newSite(t, 1, s.settings)
	_, link := s.link(&pb.CreateShareRequest{Path: run7, Permissions: []string{"Write"}})
	s.inbox = strings.TrimSuffix(link, "/")
	return s
}

func (s *faultySite) failWith(f storeFault) { s.fault.Store(&f) }

// occupy writes zeros to the key of a request, as the WebDAV upload of a clone would: without a hash in the label.
func (s *faultySite) occupy(r *http.Request, size int) {
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	_, err := s.direct.PutObject(s.t.Context(), bucket, key, bytes.NewReader(make([]byte, size)), int64(size), minio.PutObjectOptions{DisableMultipart: true})
	if err != nil {
		s.t.Error(err)
	}
}

func noFault(w http.ResponseWriter, r *http.Request, store http.Handler) { store.ServeHTTP(w, r) }

func refuseConditions(status int) storeFault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Header.Get("If-None-Match") == "" {
			store.ServeHTTP(w, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
	}
}

// atFirstPublish applies a fault to the first request that makes the object of a file appear.
func atFirstPublish(f storeFault) storeFault {
	var isDone atomic.Bool
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		hasParts := r.URL.Query().Has("uploadId")
		publishes := r.Method == http.MethodPut && !hasParts || r.Method == http.MethodPost && hasParts
		if publishes && strings.Contains(r.URL.Path, "/o/") && !isDone.Swap(true) {
			f(w, r, store)
			return
		}
		store.ServeHTTP(w, r)
	}
}

func loseResponse(_ http.ResponseWriter, r *http.Request, store http.Handler) {
	store.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// withoutLabel answers like a store that keeps no metadata.
type withoutLabel struct{ http.ResponseWriter }

func (w withoutLabel) WriteHeader(status int) {
	w.Header().Del("X-Amz-Meta-Label")
	w.ResponseWriter.WriteHeader(status)
}

func TestStoreThatRefusesFreeKeys(t *testing.T) {
	store := estate.StartStore(t, "minio")
	for _, status := range []int{http.StatusNotFound, http.StatusPreconditionFailed} {
		s := newFaultySite(t, store, fmt.Sprint("status-", status))
		s.http(http.MethodPut, s.inbox+"/before", "before", http.StatusCreated)
		s.failWith(refuseConditions(status))
		// The node has found that conditions work, and cannot send this body again.
		s.http(http.MethodPut, s.inbox+"/first", "first", http.StatusServiceUnavailable)
		for _, size := range []int{0, 100, 17 * mebibyte} {
			content := randomBytes(1, size)
			s.http(http.MethodPut, fmt.Sprint(s.inbox, "/streamed", size), string(content), http.StatusCreated)
			s.wantContent(fmt.Sprint(run7, "/streamed", size), content)
			s.put(fmt.Sprint(run7, "/direct", size), content)
			s.wantContent(fmt.Sprint(run7, "/direct", size), content)
		}
	}
}

func TestNodeRecognizesItsOwnObject(t *testing.T) {
	s := newFaultySite(t, estate.StartStore(t, "minio"), "drives")
	for _, size := range []int{100, 17 * mebibyte} {
		content := randomBytes(1, size)
		s.failWith(atFirstPublish(loseResponse))
		s.http(http.MethodPut, fmt.Sprint(s.inbox, "/own", size), string(content), http.StatusCreated)
		s.wantContent(fmt.Sprint(run7, "/own", size), content)

		s.failWith(atFirstPublish(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			body := testutil.Must(io.ReadAll(r.Body))
			r.Body = io.NopCloser(bytes.NewReader(body))
			s.occupy(r, size)
			loseResponse(w, r, store)
		}))
		s.http(http.MethodPut, fmt.Sprint(s.inbox, "/other", size), string(content), http.StatusConflict)
	}
}

func TestLargeUploadComparesTheHash(t *testing.T) {
	const size = 17 * mebibyte
	s, content := newFaultySite(t, estate.StartStore(t, "minio"), "drives"), randomBytes(1, size)
	s.failWith(atFirstPublish(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		s.occupy(r, size)
		store.ServeHTTP(w, r)
	}))
	s.want("joining the parts", errOf(s.tryPut(s.rosa, run7+"/collides", s.local(content))), fault.Conflict, "clone")
	s.put(run7+"/collides", content)
	s.wantContent(run7+"/collides", content)

	// An object of our own is read only if its label has no hash, and the response to joining its parts is lost.
	for _, c := range []struct {
		path      string
		hasLabel  bool
		fault     storeFault
		wantReads int32
	}{
		{run7 + "/labelled", true, loseResponse, 0},
		{run7 + "/unlabelled", false, noFault, 0},
		{run7 + "/resumed", false, loseResponse, 1},
	} {
		var reads atomic.Int32
		next := atFirstPublish(c.fault)
		s.failWith(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/o/") && r.URL.RawQuery == "" {
				reads.Add(1)
			}
			if r.Method == http.MethodHead && !c.hasLabel {
				w = withoutLabel{w}
			}
			next(w, r, store)
		})
		upload := s.beginUpload(c.path, content)
		equal(t, "the version", s.put(c.path, content), upload)
		equal(t, "reads of the object", reads.Load(), c.wantReads)
		s.wantContent(c.path, content)
	}
}

func TestUploadTestOfABucket(t *testing.T) {
	s := newFaultySite(t, estate.StartStore(t, "minio"), "drives")
	for status, fails := range map[int]bool{http.StatusNotFound: false, http.StatusForbidden: true} {
		s.failWith(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.Method == http.MethodPut {
				refuseConditions(status)(w, r, store)
				return
			}
			store.ServeHTTP(w, r)
		})
		warnings := testutil.Must(s.Operator().Bucket.PutStore(t.Context(), s.settings)).Features.Warnings
		equal(t, fmt.Sprint("a warning among ", warnings), strings.Contains(strings.Join(warnings, "\n"), "test upload"), fails)
		probed := testutil.Must(s.Operator().Cluster.Doctor(t.Context(), &pb.DoctorRequest{FolderProbe: &pb.FolderProbe{Id: 1, Step: "upload"}})).Folders
		equal(t, fmt.Sprint("an error in ", probed), probed[0].Error != "", fails)
		for object := range s.direct.ListObjects(t.Context(), "drives", minio.ListObjectsOptions{Prefix: "probe/", Recursive: true}) {
			t.Errorf("%s is left", object.Key)
		}
	}
}
