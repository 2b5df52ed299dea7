package drive

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"acquired/client/drive"
	"acquired/jepsen/estate"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// front stands before a real store. It notes credentials of the cluster, and makes objects look
// archived, because none of the test stores has an archive.
type front struct {
	sawCredential, archived atomic.Bool
}

func (f *front) start(t *testing.T, store string) string {
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(store)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Header.Get("Authorization"), "Bearer") {
			f.sawCredential.Store(true)
		}
		if r.URL.Query().Has("restore") {
			f.archived.Store(false)
			w.WriteHeader(http.StatusAccepted)
			return
		}
		if f.archived.Load() && r.Method == http.MethodHead {
			w.Header().Set("X-Amz-Storage-Class", "GLACIER")
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestS3Store(t *testing.T) {
	estate.EachStore(t, func(t *testing.T, _ string, store *estate.Server) {
		key, secret := store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY")
		create := store.Command("curl", "-fsS", "-X", "PUT", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", key+":"+secret,
			"-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", store.Getenv("S3")+"/drives")
		if output, err := create.CombinedOutput(); err != nil {
			t.Fatalf("create the bucket: %v\n%s", err, output)
		}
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
		coldFiles(s, &f)
		directAndRelayed(s)
	})
}

func coldFiles(s *site, f *front) {
	const archive = "/drive/physics/archive"
	must(s.mia.Drive.Create(s.t.Context(), &pb.CreateDriveRequest{Path: archive, Tier: "cold"}))
	s.put(archive+"/f", []byte("cold"))
	f.archived.Store(true)
	d := drive.Download{Path: archive + "/f", Target: filepath.Join(s.t.TempDir(), "f")}
	s.want("get", errOf(s.files(s.rosa).Get(s.t.Context(), drive.Each(d))), fault.Conflict, "archived", "12h")
	d.Wait = true
	s.want("get and wait", errOf(s.files(s.rosa).Get(s.t.Context(), drive.Each(d))), "")
	equal(s.t, "content", string(must(os.ReadFile(d.Target))), "cold")
}

func directAndRelayed(s *site) {
	s.put(run7+"/a.svg", []byte("<svg/>"))
	_, link := s.link(&pb.CreateShareRequest{Path: run7 + "/a.svg"})
	redirected := s.http("GET", s.http("GET", link, "", 302).Header.Get("Location"), "", 200)
	equal(s.t, "SVG from the store", redirected.Header.Get("Content-Type")+" "+redirected.Header.Get("Content-Disposition"),
		"application/octet-stream attachment; filename=a.svg")
	direct := s.sign(run7 + "/a.svg")

	must(s.mia.Drive.Change(s.t.Context(), &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{Relay: new(true)}}))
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
