package drive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/client"
	"acquired/client/drive"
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

func TestDirectUploadKeepsAClonesObject(t *testing.T) {
	s, content := newFaultySite(t, estate.StartStore(t, "minio"), "drives"), randomBytes(1, 100)
	source := s.local(content)
	var key atomic.Value
	occupy := func(r *http.Request) {
		key.Store(strings.TrimPrefix(r.URL.Path, "/drives/"))
		s.occupy(r, 7)
	}
	wantKept := func() {
		object := testutil.Must(s.direct.StatObject(t.Context(), "drives", key.Load().(string), minio.StatObjectOptions{}))
		equal(t, "the size of the clone's object", object.Size, 7)
	}
	putWithID := func() error {
		ctx := client.WithRequestID(t.Context(), "chosen")
		return errOf(s.files(s.rosa).Put(ctx, drive.Each(drive.Upload{Source: source, Path: run7 + "/id"})))
	}
	s.failWith(atFirstPublish(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(http.StatusInsufficientStorage)
	}))
	s.want("the first put with a request id", putWithID(), fault.Exhausted)
	s.failWith(atFirstPublish(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		occupy(r)
		store.ServeHTTP(w, r)
	}))
	s.want("its retry", putWithID(), "")
	s.wantContent(run7+"/id", content)
	wantKept()

	// The outage lasts for the client's write and the node's next request.
	var isDown atomic.Bool
	next := atFirstPublish(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		occupy(r)
		isDown.Store(true)
		refuseConditions(http.StatusNotFound)(w, r, store)
	})
	s.failWith(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if isDown.Swap(false) {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		next(w, r, store)
	})
	_, err := s.tryPut(s.rosa, run7+"/outage", source)
	if err != nil {
		s.want("a put in an outage", err, fault.Unavailable)
	}
	wantKept()
}

func TestUploadBehindADanglingLinkStartsAgain(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		content := randomBytes(1, 100)
		stop := s.interceptWith(func(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
			res, err := send(req)
			label := testutil.Must(filepath.Glob(filepath.Join(s.folder, "local/o/*/*.label")))[0]
			object := strings.TrimSuffix(label, ".label")
			return res, errors.Join(err, os.Remove(object), os.Symlink("gone", object))
		})
		s.want("the lost upload", errOf(s.tryPut(s.rosa, run7+"/a", s.local(content))), fault.Conflict)
		stop()
		s.put(run7+"/a", content)
		s.wantContent(run7+"/a", content)
	})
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
		problem := s.testUpload()
		equal(t, "a problem: "+problem, problem != "", fails)
		for object := range s.direct.ListObjects(t.Context(), "drives", minio.ListObjectsOptions{Prefix: "probe/", Recursive: true}) {
			t.Errorf("%s is left", object.Key)
		}
	}

	var writes atomic.Int32
	isTestUpload := func(r *http.Request) bool { // the privacy check writes at the same time
		return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/probe/acquired-upload-")
	}
	for _, c := range []struct {
		refuses func(*http.Request) bool
		want    string
	}{
		{func(r *http.Request) bool { return r.Method == http.MethodPut && r.Header.Get("Content-Md5") == "" }, "403"},
		{func(r *http.Request) bool { return isTestUpload(r) && writes.Add(1) == 1 }, "^$"},
		{func(r *http.Request) bool { return r.Method == http.MethodDelete }, `^the test object probe/\S+ could not be deleted`},
	} {
		s.failWith(noFault)
		equal(t, "the problem of a healthy store", s.testUpload(), "")
		s.failWith(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if c.refuses(r) {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			store.ServeHTTP(w, r)
		})
		problem := s.testUpload()
		equal(t, fmt.Sprintf("%q matches %s", problem, c.want), regexp.MustCompile(c.want).MatchString(problem), true)
	}
}

// testUpload returns the problem that doctor's test upload finds, if any.
func (s *faultySite) testUpload() string {
	req := &pb.DoctorRequest{FolderProbe: &pb.FolderProbe{Id: 1, Step: "upload"}}
	return testutil.Must(s.Operator().Cluster.Doctor(s.t.Context(), req)).Folders[0].Error
}
