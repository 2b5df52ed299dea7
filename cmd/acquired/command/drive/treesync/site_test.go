package treesync

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/client/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

const run7 = "/drive/physics/run7"

// site is a node with a folder store and the drive run7, in which Rosa works.
type site struct {
	*servertest.Cluster
	t       *testing.T
	store   string
	api     *shortPages
	options drive.Options
}

// shortPages lists three names at a time, so that small trees have many pages. It counts the calls.
type shortPages struct {
	pb.DriveClient
	lists int
}

func (s *shortPages) List(ctx context.Context, req *pb.ListFilesRequest, options ...grpc.CallOption) (*pb.ListFilesResponse, error) {
	s.lists++
	req = proto.CloneOf(req)
	req.Limit = 3
	return s.DriveClient.List(ctx, req, options...)
}

func onSite(t *testing.T, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, store: t.TempDir()}
		s.Cluster = servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			c.FilesFolder, c.HTTPS = s.store, &server.HTTPSConfig{Listen: c.Node + ":7404"}
		}})
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(s.Authority().CertificatePEM())
		s.options.Parallel = 2
		s.options.Transport = &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: pki.ServerName(servertest.ClusterID)},
			DialContext:     func(ctx context.Context, _, address string) (net.Conn, error) { return s.Local("node1")(ctx, address) },
		}
		t.Cleanup(s.options.Transport.(*http.Transport).CloseIdleConnections)
		s.Clause("/", "View")
		s.Make("/user/mia", "/user/rosa")
		operator := s.Operator()
		must(operator.Bucket.PutStore(t.Context(), &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}}))
		must(operator.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/mia", Members: []string{"/user/rosa"}}))
		s.createDrive(run7)
		s.api = &shortPages{DriveClient: s.As("/user/rosa").Drive}
		test(s)
	})
}

func (s *site) createDrive(path string) {
	must(s.Operator().Drive.Create(s.t.Context(), &pb.CreateDriveRequest{Path: path}))
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}

func (s *site) put(source, path string, config Config) Result {
	s.t.Helper()
	config.Roots, config.Transfer = []Root{{source, path}}, s.options
	result, err := Run(s.t.Context(), s.api, config)
	if err != nil {
		s.t.Fatalf("put %s: %v", source, err)
	}
	return result
}

// get downloads a folder as "drive get --force" does.
func (s *site) get(path, target string) error {
	like := drive.Download{Target: target, Overwrite: true, Symlinks: true, InnerDrives: true}
	_, err := drive.New(s.api, s.options).Get(s.t.Context(), drive.Folder(s.t.Context(), s.api, path+"/", like))
	return err
}

// directory creates files whose content is their name.
func (s *site) directory(names ...string) string {
	top := s.t.TempDir()
	for _, name := range names {
		check(os.MkdirAll(filepath.Dir(filepath.Join(top, name)), 0o777))
		check(os.WriteFile(filepath.Join(top, name), []byte(name), 0o666))
	}
	return top
}

func pathsOf(notes []Note, below string) (paths []string) {
	for _, note := range notes {
		paths = append(paths, must(filepath.Rel(below, note.Path)))
	}
	return paths
}
