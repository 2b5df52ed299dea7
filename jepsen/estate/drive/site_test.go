package drive

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/client/drive"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

const (
	run7     = "/drive/physics/run7"
	mebibyte = 1 << 20
)

// site is a cluster with the project physics and its drive run7. Mia manages it, and Rosa is a member.
type site struct {
	*servertest.Cluster
	t      *testing.T
	folder string
	// transport reaches the nodes' HTTPS ports, and stores on loopback.
	transport *http.Transport
	mia, rosa *client.Client
	// intercept may answer a transfer in place of the node or store, or change it.
	intercept atomic.Pointer[interceptor]
}

type interceptor func(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error)

// onFolder runs a test in virtual time, with a folder store that all nodes share.
func onFolder(t *testing.T, nodes int, test func(*site), configure ...func(*server.Config)) {
	synctest.Test(t, func(t *testing.T) {
		test(newSite(t, nodes, &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}}, configure...))
	})
}

func newSite(t *testing.T, nodes int, store *pb.PutStoreRequest, configure ...func(*server.Config)) *site {
	s := &site{t: t, folder: t.TempDir()}
	s.Cluster = servertest.Start(t, servertest.Options{Nodes: nodes, Configure: func(c *server.Config) {
		c.FilesFolder, c.HTTPS = s.folder, &server.HTTPSConfig{Listen: c.Node + ":7404"}
		for _, change := range configure {
			change(c)
		}
	}})
	s.transport = &http.Transport{TLSClientConfig: s.nodeTLS(), DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		if host, _, _ := net.SplitHostPort(address); strings.HasPrefix(host, "node") {
			return s.Local(host)(ctx, address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	s.transport.ExpectContinueTimeout = time.Second
	t.Cleanup(s.transport.CloseIdleConnections)
	s.Clause("/", "View")
	s.Make("/user/mia", "/user/rosa", "/user/bo")
	testutil.Must(s.Operator().Bucket.PutStore(t.Context(), store))
	testutil.Must(s.Operator().Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/mia", Members: []string{"/user/rosa"}}))
	s.mia, s.rosa = s.As("/user/mia"), s.As("/user/rosa")
	testutil.Must(s.mia.Drive.Create(t.Context(), &pb.CreateDriveRequest{Path: run7}))
	return s
}

func (s *site) nodeTLS() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(s.Authority().CertificatePEM())
	return &tls.Config{RootCAs: roots, ServerName: pki.ServerName(servertest.ClusterID)}
}

// RoundTrip implements http.RoundTripper.
func (s *site) RoundTrip(req *http.Request) (*http.Response, error) {
	if intercept := s.intercept.Load(); intercept != nil {
		return (*intercept)(req, s.transport.RoundTrip)
	}
	return s.transport.RoundTrip(req)
}

func (s *site) interceptWith(intercept interceptor) (undo func()) {
	s.intercept.Store(&intercept)
	return func() { s.intercept.Store(nil) }
}

func (s *site) files(c *client.Client) *drive.Client {
	return drive.New(c.Drive, drive.Options{Transport: s, Parallel: 4})
}

func errOf[T any](_ T, err error) error { return err }

func (s *site) want(what string, err error, kind fault.Kind, parts ...string) {
	s.t.Helper()
	if kind == "" && err != nil || kind != "" && !errors.Is(err, kind) {
		s.t.Fatalf("%s: got %v (%s), want %q", what, err, fault.KindOf(err), kind)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			s.t.Fatalf("%s: got %q, want it to contain %q", what, err, part)
		}
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %.200v, want %.200v", what, got, want)
	}
}

func randomBytes(seed byte, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // never fails
	return b
}

func (s *site) local(content []byte) string {
	name := filepath.Join(s.t.TempDir(), "source")
	s.want("write", os.WriteFile(name, content, 0o600), "")
	return name
}

func (s *site) tryPut(c *client.Client, path, source string) (drive.Summary, error) {
	return s.files(c).Put(s.t.Context(), drive.Each(drive.Upload{Source: source, Path: path}))
}

func (s *site) put(path string, content []byte) (version string) {
	s.t.Helper()
	summary, err := s.tryPut(s.rosa, path, s.local(content))
	s.want("put "+path, err, "")
	return summary.Version
}

func (s *site) tryGet(path, target string) (drive.Summary, error) {
	return s.files(s.rosa).Get(s.t.Context(), drive.Each(drive.Download{Path: path, Target: target}))
}

func (s *site) wantContent(path string, want []byte) {
	s.t.Helper()
	var got bytes.Buffer
	s.want("get "+path, s.files(s.rosa).Stream(s.t.Context(), drive.Download{Path: path}, &got), "")
	equal(s.t, path+" has the right content", bytes.Equal(got.Bytes(), want), true)
}

func (s *site) link(req *pb.CreateShareRequest) (id, url string) {
	req.Link = true
	id = testutil.Must(s.mia.Drive.Share(s.t.Context(), req)).Id
	return id, testutil.Must(s.mia.Drive.Link(s.t.Context(), &pb.DriveLinkRequest{Id: id})).Url
}

type response struct {
	*http.Response
	body string
}

// http sends a request, with headers as pairs of name and value, and follows no redirect.
func (s *site) http(method, url, body string, wantStatus int, headers ...string) response {
	s.t.Helper()
	req := testutil.Must(http.NewRequestWithContext(s.t.Context(), method, url, strings.NewReader(body)))
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	req.Host = req.Header.Get("Host")
	res := testutil.Must(s.transport.RoundTrip(req))
	defer res.Body.Close()
	got := response{res, string(testutil.Must(io.ReadAll(res.Body)))}
	if res.StatusCode != wantStatus {
		s.t.Fatalf("%s %.100s: got %s (%.300s), want %d", method, url, res.Status, got.body, wantStatus)
	}
	return got
}

func (s *site) send(method string, signed *pb.DriveTransfer, body string) (status int) {
	req := testutil.Must(http.NewRequestWithContext(s.t.Context(), method, signed.Url, strings.NewReader(body)))
	for _, h := range signed.Headers {
		req.Header.Set(h.Key, h.Value)
	}
	res := testutil.Must(s.transport.RoundTrip(req))
	defer res.Body.Close()
	testutil.Must(io.Copy(io.Discard, res.Body))
	return res.StatusCode
}

func (s *site) sign(path string) *pb.DriveTransfer {
	return testutil.Must(s.rosa.Drive.Sign(s.t.Context(), &pb.SignDownloadRequest{Files: []*pb.StatFileRequest{{Path: path}}})).Downloads[0].Request
}

func (s *site) removeRosa() {
	testutil.Must(s.mia.Project.RemoveMember(s.t.Context(), &pb.RemoveMemberRequest{Project: "/project/physics", Principal: "/user/rosa"}))
}

// onNode points a URL at another node.
func onNode(url, node string) string { return "https://" + node + url[strings.Index(url, ":7404"):] }

func (s *site) op(steps ...*pb.FileStep) error {
	return errOf(s.rosa.Drive.Op(s.t.Context(), &pb.DriveOpRequest{Steps: steps}))
}

func remove(p string) *pb.FileStep { return &pb.FileStep{Step: &pb.FileStep_Remove{Remove: p}} }

func (s *site) verify() {
	s.t.Helper()
	equal(s.t, "problems", strings.Join(testutil.Must(s.mia.Drive.Verify(client.WithRead(s.t.Context(), client.Latest), &pb.DrivePathRequest{Path: run7})).Problems, "; "), "")
}
