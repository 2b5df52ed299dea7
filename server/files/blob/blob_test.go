package blob

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"acquired/jepsen/estate"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func wantKind(t *testing.T, what string, err error, want fault.Kind) {
	t.Helper()
	if want == "" && err != nil || want != "" && !errors.Is(err, want) {
		t.Fatalf("%s: got %v, want kind %q", what, err, want)
	}
}

func randomBytes(seed byte, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func put(t *testing.T, s Store, key string, body []byte) {
	t.Helper()
	wantKind(t, "put "+key, s.Put(t.Context(), key, bytes.NewReader(body), ContentOf(body), Options{Label: "/é " + key}), "")
}

func read(t *testing.T, s Store, key string, offset, length int64) ([]byte, error) {
	body, err := s.Get(t.Context(), key, offset, length)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

func wantContent(t *testing.T, s Store, key string, want []byte) {
	t.Helper()
	if got, err := read(t, s, key, 0, -1); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s: got %d bytes and %v, want %d other bytes", key, len(got), err, len(want))
	}
}

func keysOf(t *testing.T, s Store, prefix, after string) (keys []string) {
	t.Helper()
	for object, err := range s.List(t.Context(), prefix, after) {
		wantKind(t, "list", err, "")
		keys = append(keys, object.Key)
	}
	return keys
}

func encryptedFolder(t *testing.T) *Folder {
	return &Folder{Name: "vault", Dir: t.TempDir(), Keys: &Keys{Current: 1, ByID: map[uint64][]byte{1: randomBytes(1, 32)}}}
}

func TestFolder(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testStore(t, &Folder{Name: "local", Dir: t.TempDir()}) })
	t.Run("encrypted", func(t *testing.T) { testStore(t, encryptedFolder(t)) })
}

func TestS3(t *testing.T) {
	estate.EachStore(t, func(t *testing.T, kind string, server *estate.Server) {
		config := S3Config{
			Name: kind, Endpoint: server.Getenv("S3"), PublicEndpoint: server.Getenv("S3"), Region: "us-east-1", Bucket: "drives", Prefix: "in/here/",
			AccessKeyID: server.Getenv("AWS_ACCESS_KEY_ID"), SecretKey: server.Getenv("AWS_SECRET_ACCESS_KEY"), Transport: NewTransport(),
		}
		s := must(NewS3(config))
		wantKind(t, "make bucket", s.core.MakeBucket(t.Context(), "drives", minio.MakeBucketOptions{}), "")
		testStore(t, s)

		found := &pb.StoreFeatures{}
		wantKind(t, "probe", s.ProbeBucket(t.Context(), nil, found), "")
		t.Logf("features: %v", found)
		if !found.DirectUploads {
			t.Error("uploads cannot go directly to the store")
		}
		config.BlockCopies, config.MD5Only = found.BlockCopies, found.Md5Only
		testPresigned(t, must(NewS3(config)))
		if kind != "minio" {
			return
		}
		config.Encrypt = true
		encrypted := must(NewS3(config))
		wantKind(t, "probe with encryption", encrypted.ProbeBucket(t.Context(), nil, found), "")
		testPresigned(t, encrypted)
		info := must(s.core.StatObject(t.Context(), "drives", "in/here/signed", minio.StatObjectOptions{}))
		if got := info.Metadata.Get("X-Amz-Server-Side-Encryption"); got != "AES256" {
			t.Errorf("a presigned upload has the encryption %q, want AES256", got)
		}
		public := `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::drives/*"}]}`
		wantKind(t, "make the bucket public", s.core.SetBucketPolicy(t.Context(), "drives", public), "")
		wantKind(t, "probe a public bucket", s.ProbeBucket(t.Context(), nil, found), fault.Conflict)
	})
}

// testStore checks the contract of Store.
func testStore(t *testing.T, s Store) {
	ctx := t.Context()
	wantKind(t, "probe", Probe(ctx, s), "")
	for _, size := range []int{0, 1, packageContent, 2*packageContent + 7} {
		body, key := randomBytes(2, size), fmt.Sprint("sized/", size)
		put(t, s, key, body)
		put(t, s, key, body)
		wantContent(t, s, key, body)
		if got := must(s.Stat(ctx, key)); got.Size != int64(size) || got.Label != "/é "+key {
			t.Errorf("got %+v, want size %d and its label", got, size)
		}
	}
	for _, body := range []string{"other", "hell", "hello!"} {
		wantKind(t, "put of "+body, s.Put(ctx, "wrong", strings.NewReader(body), ContentOf([]byte("hello")), Options{}), fault.Invalid)
	}
	_, err := s.Stat(ctx, "wrong")
	wantKind(t, "stat after refused puts", err, fault.NotFound)
	_, err = read(t, s, "wrong", 0, -1)
	wantKind(t, "get after refused puts", err, fault.NotFound)

	ordered := []string{"o/0a/1", "o/0a/f", "o/0b/0", "o/10/0"}
	for _, key := range ordered {
		put(t, s, key, nil)
	}
	for i, after := range append([]string{""}, ordered...) {
		if got := keysOf(t, s, "o/", after); !slices.Equal(got, ordered[i:]) {
			t.Errorf("list after %q: got %q, want %q", after, got, ordered[i:])
		}
	}
	testParts(t, s)
	wantKind(t, "delete", s.Delete(ctx, append(ordered, "o/big", "o/never")...), "")
	if got := keysOf(t, s, "o/", ""); got != nil {
		t.Errorf("after deleting everything: got %q", got)
	}
}

func testParts(t *testing.T, s Store) {
	ctx := t.Context()
	const partSize = 5 << 20
	body := randomBytes(3, partSize+100_000)
	id := must(s.BeginUpload(ctx, "o/big", Options{Label: "big"}))
	for _, number := range []int{2, 1, 2} {
		part := body[(number-1)*partSize : min(number*partSize, len(body))]
		wantKind(t, "put part", s.PutPart(ctx, "o/big", id, number, bytes.NewReader(part), ContentOf(part)), "")
	}
	_, err := s.Stat(ctx, "o/big")
	wantKind(t, "stat before the upload is complete", err, fault.NotFound)
	wantKind(t, "complete", s.Complete(ctx, "o/big", id, must(s.Parts(ctx, "o/big", id))), "")
	wantKind(t, "abort after completing", s.Abort(ctx, "o/big"), "")
	wantContent(t, s, "o/big", body)
	for _, r := range [][2]int64{{0, 1}, {packageContent, 10}, {packageContent - 1, 2}, {partSize - 3, 70_000}, {partSize, 5}, {int64(len(body)) - 1, 1}} {
		if got, err := read(t, s, "o/big", r[0], r[1]); err != nil || !bytes.Equal(got, body[r[0]:r[0]+r[1]]) {
			t.Errorf("range %v: got %d bytes and %v", r, len(got), err)
		}
	}
	other := encryptedFolder(t)
	wantKind(t, "copy out", Copy(ctx, s, "o/big", other, "copy", Options{}, ContentOf(body)), "")
	wantKind(t, "copy back", Copy(ctx, other, "copy", s, "copy", Options{Label: "big"}, ContentOf(body)), "")
	if err := Copy(ctx, other, "copy", s, "wrong", Options{}, ContentOf(make([]byte, len(body)))); !IsDamaged(err) {
		t.Errorf("copy with another checksum: got %v, want damage", err)
	}
	_, err = s.Stat(ctx, "wrong")
	wantKind(t, "stat of the refused copy", err, fault.NotFound)
	wantContent(t, s, "copy", body)
	if got := must(s.Stat(ctx, "copy")).Label; got != "big" {
		t.Errorf("the copy has the label %q, want big", got)
	}

	ids := []string{must(s.BeginUpload(ctx, "o/lost", Options{})), must(s.BeginUpload(ctx, "o/lost", Options{}))}
	for _, id := range ids {
		wantKind(t, "put part", s.PutPart(ctx, "o/lost", id, 1, bytes.NewReader(body[:9]), ContentOf(body[:9])), "")
	}
	kept := must(s.BeginUpload(ctx, "o/lost2", Options{}))
	wantKind(t, "abort", s.Abort(ctx, "o/lost"), "")
	for _, id := range ids {
		if parts, err := s.Parts(ctx, "o/lost", id); len(parts) > 0 || ignoreNotFound(err) != nil {
			t.Errorf("after aborting: got %v and %v", parts, err)
		}
	}
	_, err = s.Parts(ctx, "o/lost2", kept)
	wantKind(t, "parts of another key", err, "")
}

func testPresigned(t *testing.T, s *S3) {
	ctx := t.Context()
	a, b := []byte("content A"), []byte("content B")
	id := must(s.BeginUpload(ctx, "parts", Options{}))
	for _, u := range []Upload{{Key: "signed", Options: Options{Label: "label"}}, {Key: "parts", UploadID: id, Part: 1}} {
		u.Content = ContentOf(a)
		request := must(s.PresignUpload(ctx, u, time.Hour))
		if must(s.send(ctx, s.withCopySource(request, "copy"), nil)) == http.StatusOK {
			t.Errorf("%s: the upload can be turned into a copy", u.Key)
		}
		for i, body := range [][]byte{b, a, b, a} {
			if got, want := must(s.send(ctx, request, body)) == http.StatusOK, bytes.Equal(body, a); got != want {
				t.Errorf("%s, request %d: accepted is %t, want %t", u.Key, i, got, want)
			}
		}
	}
	wantKind(t, "complete", s.Complete(ctx, "parts", id, must(s.Parts(ctx, "parts", id))), "")
	wantContent(t, s, "parts", a)
	wantKind(t, "delete", s.Delete(ctx, "parts"), "")
	res := must(http.Get(must(s.PresignDownload(ctx, "signed", "image/svg+xml", "attachment", time.Hour)).URL))
	defer res.Body.Close()
	if got := must(io.ReadAll(res.Body)); !bytes.Equal(got, a) || res.Header.Get("Content-Disposition") != "attachment" {
		t.Errorf("download: got %q with %v", got, res.Header)
	}
}

func TestFolderRefusesKeysOutsideIt(t *testing.T) {
	f := &Folder{Dir: filepath.Join(t.TempDir(), "store")}
	for _, key := range []string{"", "../x", "/x", "a/../../x", ".uploads/x", "a.label", "a.parts/00001"} {
		wantKind(t, key, f.Put(t.Context(), key, http.NoBody, Content{}, Options{}), fault.Invalid)
	}
}

func TestEncryptionDetectsChanges(t *testing.T) {
	f := encryptedFolder(t)
	body := bytes.Repeat([]byte("patient "), 20_000)
	put(t, f, "a", body)
	put(t, f, "b", body)
	stored := must(os.ReadFile(filepath.Join(f.Dir, "a")))
	if label := must(os.ReadFile(filepath.Join(f.Dir, "a.label"))); bytes.Contains(stored, []byte("patient")) || bytes.Contains(label, []byte("/é")) {
		t.Error("the folder contains plain text")
	}
	flipped := slices.Clone(stored)
	flipped[100_000] ^= 1
	for name, content := range map[string][]byte{"flipped": flipped, "swapped": must(os.ReadFile(filepath.Join(f.Dir, "b")))} {
		wantKind(t, name, os.WriteFile(filepath.Join(f.Dir, "a"), content, 0o600), "")
		if _, err := read(t, f, "a", 0, -1); !IsDamaged(err) {
			t.Errorf("%s: got %v, want damage", name, err)
		}
	}
}

func TestReencrypt(t *testing.T) {
	f := encryptedFolder(t)
	body := randomBytes(4, 100_000)
	put(t, f, "whole", body)
	id := must(f.BeginUpload(t.Context(), "parts", Options{Label: "/é parts"}))
	for i, part := range [][]byte{body[:70_000], body[70_000:]} {
		wantKind(t, "put part", f.PutPart(t.Context(), "parts", id, i+1, bytes.NewReader(part), ContentOf(part)), "")
	}
	wantKind(t, "complete", f.Complete(t.Context(), "parts", id, must(f.Parts(t.Context(), "parts", id))), "")
	f.Keys.Current, f.Keys.ByID[2] = 2, randomBytes(2, 32)
	for _, key := range []string{"whole", "parts"} {
		wantContent(t, f, key, body)
		wantKind(t, "reencrypt", f.Reencrypt(t.Context(), key), "")
	}
	delete(f.Keys.ByID, 1)
	for _, key := range []string{"whole", "parts"} {
		wantContent(t, f, key, body)
		if got := must(f.Stat(t.Context(), key)).Label; got != "/é "+key {
			t.Errorf("%s has the label %q", key, got)
		}
	}
}
