package drive

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/client"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/transport/pki"
)

const cloneHost = "node1-staging"

var clonePoll = testutil.Poller{Timeout: 2 * time.Minute, Interval: 100 * time.Millisecond}

// twins are a cluster of one node and its clone, with one store and one clock. In both, rosa is the
// operator, whose credential outlasts the jumps of the clock.
type twins struct {
	production, staging *site
	ahead               atomic.Int64
}

func newTwins(t *testing.T, store *pb.PutStoreRequest) *twins {
	w := new(twins)
	var keys *pki.Credentials
	store.Store.Tiers = []*pb.StorageTier{{Name: "hot"}, {Name: "warm"}}
	s := newSite(t, 1, store, func(c *server.Config) {
		c.Clock = func() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }
		if c.Node == cloneHost {
			c.Node, c.Credentials = "node1", keys
		}
		keys = c.Credentials
	})
	s.rosa = s.Operator()
	w.production = s
	return w
}

func (w *twins) startClone() {
	s := w.production
	s.StopNode("node1")
	testutil.NoError(s.t, os.CopyFS(s.DataDir(cloneHost), os.DirFS(s.DataDir("node1"))))
	w.staging = &site{Cluster: s.Cluster, t: s.t, transport: s.transport}
	w.startBoth()
}

func (w *twins) startBoth() {
	s := w.production
	s.StartNode("node1")
	s.StartNode(cloneHost)
	s.WaitReady("node1")
	s.WaitReady(cloneHost)
	s.rosa, w.staging.rosa = s.Dial("node1"), s.Dial(cloneHost)
	s.transport.CloseIdleConnections()
}

// goToDay restarts the nodes, because a running one takes a minute to believe the new time.
func (w *twins) goToDay(day int) {
	w.production.StopNode("node1")
	w.production.StopNode(cloneHost)
	w.ahead.Store(int64(day) * int64(24*time.Hour))
	w.startBoth()
}

// paused returns the problems that doctor would show.
func (s *site) paused() (problems string) {
	for _, part := range testutil.Must(s.rosa.Cluster.Paused(s.t.Context(), &pb.PausedRequest{})).Paused {
		problems += part.Problem
	}
	return problems
}

// moveToWarm waits for the leader's background work, which also collects the garbage.
func (s *site) moveToWarm(path string) {
	s.want("move", s.op(&pb.FileStep{Step: &pb.FileStep_Tier{Tier: &pb.SetFileTier{Path: path, Tier: "warm"}}}), "")
	clonePoll.Until(s.t, path+" has moved", func() bool {
		return testutil.Must(s.rosa.Drive.Stat(s.t.Context(), &pb.StatFileRequest{Path: path})).Tier == "warm"
	})
}

func folderStore() *pb.PutStoreRequest {
	return &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "main", Folder: true, Encrypt: true}}
}

func bucketStore(t *testing.T, store *estate.Server, bucket string) *pb.PutStoreRequest {
	createBucket(t, store, bucket)
	return &pb.PutStoreRequest{SecretAccessKey: store.Getenv("AWS_SECRET_ACCESS_KEY"), Store: &pb.StoreSettings{
		Name: "main", Endpoint: store.Getenv("S3"), AccessKeyId: store.Getenv("AWS_ACCESS_KEY_ID"), Bucket: bucket, Tiers: []*pb.StorageTier{{Name: "hot"}},
	}}
}

func TestCloneDeletesNothingIn60Days(t *testing.T) {
	// Both the 30 days of the trash and the grace period must pass.
	withShortGrace := func(put *pb.PutStoreRequest) *pb.PutStoreRequest {
		put.Store.GraceSeconds = 14 * 24 * 60 * 60
		return put
	}
	t.Run("folder", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { sixtyDays(t, newTwins(t, withShortGrace(folderStore()))) })
	})
	estate.EachStore(t, func(t *testing.T, _ string, store *estate.Server) {
		sixtyDays(t, newTwins(t, withShortGrace(bucketStore(t, store, "drives"))))
	})
}

func sixtyDays(t *testing.T, w *twins) {
	const restored, destroyed, moved, untouched, later = run7 + "/restored", run7 + "/destroyed", run7 + "/moved", run7 + "/untouched", run7 + "/later"
	ctx, production := t.Context(), w.production
	for _, path := range []string{restored, destroyed, moved, untouched} {
		production.put(path, []byte(path))
	}
	production.want("remove", production.op(remove(restored)), "")
	const unfinished = run7 + "/unfinished"
	production.beginUpload(unfinished, []byte(unfinished))

	w.startClone()
	staging := w.staging
	production.want("restore", production.op(&pb.FileStep{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: restored}}}), "")
	production.put(unfinished, []byte(unfinished))
	for s, want := range map[*site]bool{production: false, staging: true} {
		equal(t, "the warning for destroy", testutil.Must(s.rosa.Drive.Copies(ctx, &pb.FileCopiesRequest{Path: destroyed})).DeletionsPaused, want)
	}
	testutil.Must(staging.rosa.Drive.Destroy(ctx, &pb.DestroyFileRequest{Path: destroyed}))
	staging.moveToWarm(moved)
	production.put(later, []byte(later))
	testutil.Must(staging.rosa.Bucket.RotateKey(ctx, &pb.RotateFileKeyRequest{}))

	// Left idle, the clone empties its trash and gives up the upload. Then their grace period ends.
	w.goToDay(31)
	clonePoll.Until(t, "the trash is empty", func() bool {
		return len(testutil.Must(staging.rosa.Drive.Trash(client.WithRead(ctx, client.Latest), &pb.DrivePageRequest{Path: run7})).Entries) == 0
	})
	w.goToDay(60)
	staging.moveToWarm(untouched)
	testutil.Must(staging.rosa.Bucket.Scrub(ctx, &pb.ScrubStoreRequest{Store: "main", Read: true}))
	_, err := staging.rosa.Bucket.Scrub(ctx, &pb.ScrubStoreRequest{Store: "main", DeleteUnknownSeconds: 1})
	garbage := []string{restored, destroyed, moved, unfinished}
	for _, path := range append(garbage, untouched, later) {
		production.wantContent(path, []byte(path))
	}
	staging.want("deleting unknown objects", err, fault.Conflict, "paused")
	equal(t, "paused in staging", staging.paused(), "deletions from the stores are paused because all voters have new addresses (4 waiting), "+
		"and so are mail, webhooks, project certificates and write access to datasets")
	equal(t, "paused in production", production.paused(), "")

	// Only the pause has kept those files.
	equal(t, "resumed", testutil.Must(staging.rosa.Cluster.Resume(ctx, &pb.ResumeRequest{})).ResumedDeletions, true)
	for _, path := range garbage {
		clonePoll.Until(t, path+" is lost", func() bool {
			_, err := production.tryGet(path, filepath.Join(t.TempDir(), "target"))
			return err != nil && strings.Contains(err.Error(), "damaged")
		})
	}
}

func (s *site) beginUpload(path string, content []byte) (id string) {
	upload := &pb.NewUpload{Path: path, Size: uint64(len(content)), Sha256: fmt.Sprintf("%x", sha256.Sum256(content))}
	return testutil.Must(s.rosa.Drive.Begin(s.t.Context(), &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{upload}})).Uploads[0].Id
}

// Virtual time lets both clusters begin an upload in the same microsecond, so that they choose one key.
func TestSimultaneousUploadsOfAClone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTwins(t, folderStore())
		w.startClone()
		for i, c := range []struct {
			first, second *site
			size          int
			apart         time.Duration
		}{
			{w.production, w.staging, 100, 0},
			{w.staging, w.production, 100, 0},
			{w.production, w.staging, 17 * mebibyte, 0},
			{w.production, w.staging, 100, time.Millisecond},
		} {
			time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(2*time.Second + 100*time.Millisecond)))
			path, first, second := fmt.Sprint(run7, "/", i), randomBytes(1, c.size), randomBytes(2, c.size)
			begun := make(chan string)
			go func() { begun <- c.second.beginUpload(path, second) }()
			time.Sleep(c.apart)
			c.first.beginUpload(path, first)
			upload := <-begun

			// The first stores its file just before the second sends its own.
			var isStored atomic.Bool
			undo := c.second.interceptWith(func(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
				if !isStored.Swap(true) {
					c.first.put(path, first)
				}
				return send(req)
			})
			if c.size > 16*mebibyte {
				c.second.want("joining the parts", errOf(c.second.tryPut(c.second.rosa, path, c.second.local(second))), fault.Conflict, "clone")
			}
			version := c.second.put(path, second)
			undo()
			c.first.wantContent(path, first)
			c.second.wantContent(path, second)
			equal(t, path+" got a new upload", version != upload, c.apart == 0)
		}
	})
}

func TestDirectUploadsReplaceNothing(t *testing.T) {
	store := estate.StartStore(t, "minio")
	keys := credentials.NewStaticV4(store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY"), "")
	s3 := testutil.Must(minio.New(strings.TrimPrefix(store.Getenv("S3"), "http://"), &minio.Options{Creds: keys, Region: "us-east-1"}))
	// occupy writes to the key of a signed request, as another cluster would.
	occupy := func(signed *url.URL, size int) (isIntact func() bool) {
		key := strings.TrimPrefix(signed.Path, "/drives/")
		put := testutil.Must(s3.PutObject(t.Context(), "drives", key, bytes.NewReader(make([]byte, size)), int64(size), minio.PutObjectOptions{}))
		return func() bool {
			return testutil.Must(s3.StatObject(t.Context(), "drives", key, minio.StatObjectOptions{})).ETag == put.ETag
		}
	}
	w := newTwins(t, bucketStore(t, store, "drives"))
	w.startClone()
	for _, s := range []*site{w.production, w.staging} {
		for _, size := range []int{100, 12 * mebibyte} {
			var isIntact func() bool
			s.interceptWith(func(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
				if isIntact == nil {
					isIntact = occupy(req.URL, size)
				}
				return send(req)
			})
			s.put(run7+"/collides", randomBytes(1, size))
			s.wantContent(run7+"/collides", randomBytes(1, size))
			equal(t, "the other object is intact", isIntact(), true)

			var requests atomic.Int32
			s.interceptWith(func(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
				res, err := send(req)
				if requests.Add(1) == 1 && err == nil {
					res.StatusCode = http.StatusBadGateway
				}
				return res, err
			})
			upload := s.beginUpload(run7+"/retried", randomBytes(2, size))
			equal(t, "the version after a lost response", s.put(run7+"/retried", randomBytes(2, size)), upload)
			s.wantContent(run7+"/retried", randomBytes(2, size))
		}
	}

	// An older client sends only the signed headers.
	s, content := w.staging, []byte("older")
	part := &pb.UploadPart{
		Upload: s.beginUpload(run7+"/older", content), Number: 1,
		Sha256: fmt.Sprintf("%x", sha256.Sum256(content)), Md5: fmt.Sprintf("%x", md5.Sum(content)),
	}
	signed := testutil.Must(s.rosa.Drive.SignUpload(t.Context(), &pb.SignUploadRequest{Parts: []*pb.UploadPart{part}})).Requests[0]
	occupy(testutil.Must(url.Parse(signed.Url)), len(content))
	equal(t, "status", s.send(http.MethodPut, signed, string(content)), http.StatusPreconditionFailed)
	s.want("finishing", s.op(&pb.FileStep{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: part.Upload}}}), fault.Conflict, "clone")
}

func TestStoreThatRefusesConditions(t *testing.T) {
	store := estate.StartStore(t, "minio")
	proxy := httputil.NewSingleHostReverseProxy(testutil.Must(url.Parse(store.Getenv("S3"))))
	strict := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-None-Match") != "" {
			http.Error(w, "<Error><Code>NotImplemented</Code></Error>", http.StatusNotImplemented)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(strict.Close)
	settings := bucketStore(t, store, "drives")
	settings.Store.Endpoint = strict.URL
	w := newTwins(t, settings)
	w.startClone()
	for _, size := range []int{100, 12 * mebibyte} {
		path := fmt.Sprint(run7, "/", size)
		w.staging.put(path, randomBytes(1, size))
		w.staging.moveToWarm(path)
		w.staging.wantContent(path, randomBytes(1, size))
	}
}
