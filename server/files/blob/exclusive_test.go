package blob

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"acquired/jepsen/estate"
	"acquired/proto/fault"
)

// prepareWrite returns the last step of storing an object whose content and label are the text.
func prepareWrite(t *testing.T, s Store, key, text string, inParts bool) (finish func() error) {
	ctx, content, options := t.Context(), ContentOf([]byte(text)), Options{Label: text, Exclusive: true}
	if !inParts {
		return func() error { return s.Put(ctx, key, strings.NewReader(text), content, options) }
	}
	id := must(s.BeginUpload(ctx, key, options))
	wantKind(t, "put part", s.PutPart(ctx, key, id, 1, strings.NewReader(text), content), "")
	parts := must(s.Parts(ctx, key, id))
	return func() error { return s.Complete(ctx, key, id, parts) }
}

func wantWrite(t *testing.T, s Store, key, text string) {
	t.Helper()
	wantContent(t, s, key, []byte(text))
	if got := must(s.Stat(t.Context(), key)).Label; got != text {
		t.Errorf("%s: got the label %q, want %q", key, got, text)
	}
}

// testFirstWriteWins tries two writers in both orders, each with a whole object and with parts.
func testFirstWriteWins(t *testing.T, s Store) {
	for bits := range 8 {
		key, winner := fmt.Sprint("o/", bits), bits>>2
		writes := []func() error{prepareWrite(t, s, key, "0", bits&1 != 0), prepareWrite(t, s, key, "1", bits&2 != 0)}
		wantKind(t, "the first write to "+key, writes[winner](), "")
		wantKind(t, "the second write to "+key, writes[1-winner](), fault.Exists)
		wantWrite(t, s, key, fmt.Sprint(winner))
	}
}

func TestFolderReplacesNothing(t *testing.T) {
	testFirstWriteWins(t, encryptedFolder(t))
	folder := &Folder{Name: "local", Dir: t.TempDir()}
	for round := range 40 {
		key := fmt.Sprint("o/", round)
		writes := []func() error{prepareWrite(t, folder, key, "0", round&1 != 0), prepareWrite(t, folder, key, "1", round&2 != 0)}
		results := make([]error, len(writes))
		var writers sync.WaitGroup
		for i, write := range writes {
			writers.Go(func() { results[i] = write() })
		}
		writers.Wait()
		for i, err := range results {
			if !errors.Is(err, fault.Exists) {
				wantKind(t, "a concurrent write", err, "")
				wantWrite(t, folder, key, fmt.Sprint(i))
			}
		}
	}
}

func TestFolderKeepsAFileBehindASymbolicLink(t *testing.T) {
	dir := t.TempDir()
	temporary, file := filepath.Join(dir, "temporary"), filepath.Join(dir, "object")
	wantKind(t, "write", os.WriteFile(temporary, []byte("content"), 0o600), "")
	wantKind(t, "link as BeeGFS can", os.Symlink(temporary, file), "")
	wantKind(t, "publish", linkNew(temporary, file), "")
	_ = os.Remove(temporary)
	wantContent(t, &Folder{Name: "local", Dir: dir}, "object", []byte("content"))
}

func TestUploadProbeRemovesOnlyItsLeftovers(t *testing.T) {
	folder := encryptedFolder(t)
	const abandoned, running, foreign = uploadProbePrefix + "abandoned", uploadProbePrefix + "running", ProbePrefix + "data"
	for _, key := range []string{abandoned, running, foreign} {
		put(t, folder, key, []byte(key))
	}
	for _, key := range []string{abandoned, foreign} {
		wantKind(t, "backdate", os.Chtimes(filepath.Join(folder.Dir, key), time.Time{}, time.Unix(1, 0)), "")
	}
	wantKind(t, "probe", ProbeUpload(t.Context(), folder, false), "")
	if got, want := keysOf(t, folder, ProbePrefix, ""), []string{running, foreign}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// withoutConditions makes a service answer conditional writes with a status, as some do.
type withoutConditions struct {
	http.RoundTripper
	status int
}

func (w withoutConditions) RoundTrip(req *http.Request) (*http.Response, error) {
	if w.status != 0 && req.Header.Get("If-None-Match") != "" {
		return &http.Response{StatusCode: w.status, Body: http.NoBody, Request: req}, nil
	}
	return w.RoundTripper.RoundTrip(req)
}

func bucketBehind(t *testing.T, server *estate.Server, bucket string, gateway http.RoundTripper) *S3 {
	s := must(NewS3(S3Config{
		Name: bucket, Endpoint: server.Getenv("S3"), PublicEndpoint: server.Getenv("S3"), Region: "us-east-1", Bucket: bucket,
		AccessKeyID: server.Getenv("AWS_ACCESS_KEY_ID"), SecretKey: server.Getenv("AWS_SECRET_ACCESS_KEY"), Transport: gateway,
	}))
	wantKind(t, "make bucket", s.core.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}), "")
	return s
}

// outage answers a number of requests with 404, as a gateway without a route does.
type outage struct {
	http.RoundTripper
	requests atomic.Int32
}

func (o *outage) RoundTrip(req *http.Request) (*http.Response, error) {
	if o.requests.Add(-1) >= 0 {
		return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody, Request: req}, nil
	}
	return o.RoundTripper.RoundTrip(req)
}

func TestS3KeepsItsConditions(t *testing.T) {
	gateway := &outage{RoundTripper: NewTransport()}
	s := bucketBehind(t, estate.StartStore(t, "minio"), "outage", gateway)
	exclusive := Options{Exclusive: true}
	for length := range int32(6) {
		key := fmt.Sprint("o/", length)
		complete := prepareWrite(t, s, key, "second", true)
		wantKind(t, "the first write", prepareWrite(t, s, key, "first", false)(), "")
		putWhole := func() error {
			return s.Put(t.Context(), key, bytes.NewReader([]byte("x")), Content{Size: 1}, exclusive)
		}
		// The first putWhole knows that conditions work, and makes the second one test them again.
		for i, write := range []func() error{complete, putWhole, putWhole} {
			gateway.requests.Store(length)
			err := write()
			gateway.requests.Store(0)
			if !errors.Is(err, fault.Exists) {
				wantKind(t, fmt.Sprintf("write %d in an outage of %d requests", i, length), err, fault.Unavailable)
			}
			wantWrite(t, s, key, "first")
		}
		if !must(s.enforcesConditions(t.Context())) {
			t.Fatalf("an outage of %d requests has turned conditions off", length)
		}
	}
	for _, content := range []Content{{Size: 2}, ContentOf([]byte("y"))} {
		wantKind(t, "a wrong body", s.Put(t.Context(), "o/wrong", strings.NewReader("x"), content, exclusive), fault.Invalid)
		if s.conditions.Load() == nil {
			t.Fatal("a wrong body makes the next upload test conditions again")
		}
	}
}

func TestS3ReplacesNothing(t *testing.T) {
	server := estate.StartStore(t, "minio")
	for _, status := range []int{0, http.StatusNotImplemented, http.StatusBadRequest, http.StatusNotFound, http.StatusPreconditionFailed} {
		bucket := fmt.Sprint("status-", status)
		s := bucketBehind(t, server, bucket, withoutConditions{NewTransport(), status})
		testFirstWriteWins(t, s)
		if got, want := must(s.enforcesConditions(t.Context())), status == 0; got != want {
			t.Errorf("%s enforces conditions: got %t, want %t", bucket, got, want)
		}
		if status == http.StatusNotFound || status == http.StatusPreconditionFailed {
			s.conditions.Store(new(true)) // as if the service had changed since it was tested
		}
		wantKind(t, "a test upload to "+bucket, ProbeUpload(t.Context(), s, false), "")
		if left := keysOf(t, s, ProbePrefix, ""); left != nil {
			t.Errorf("%s still has %q", bucket, left)
		}
	}
}
