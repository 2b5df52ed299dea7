package features

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"acquired/client"
	"acquired/client/drive"
	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/pki"
)

// A column is an interface.
type column struct {
	name    string
	offers  func(*row) bool
	connect func(t *testing.T, s *site, asMember client.Config) driver
}

// A driver does operations through one interface of one site.
type driver interface {
	do(*site, *row) (answer, error)
	// cpuTime returns the CPU time that the client has used so far.
	cpuTime() time.Duration
}

var columns = []*column{
	{"go", hasAPI, connectGo},
	{"grpc", hasAPI, connectGRPC},
	{"rest-key", hasAPI, func(t *testing.T, s *site, _ client.Config) driver { return connectREST(t, s, s.key) }},
	{"rest-token", hasAPI, func(t *testing.T, s *site, _ client.Config) driver { return connectREST(t, s, s.token) }},
	{"python", hasAPI, connectPython},
	{"webdav", func(r *row) bool { return r.webDAV != "" }, connectWebDAV},
	{"console", func(r *row) bool { return r.page != "" }, connectConsole},
	{"cli", func(r *row) bool { return r.commands != "" }, func(*testing.T, *site, client.Config) driver { return new(commandLine) }},
}

func hasAPI(r *row) bool { return r.api != nil }

// inProcess is part of the drivers whose client is the benchmark itself.
type inProcess struct{}

func (inProcess) cpuTime() time.Duration { return cluster.CPUTime(os.Getpid()) }

// goDriver calls the API over a connection, and transfers files with the Go client.
type goDriver struct {
	inProcess
	ctx    context.Context
	conn   grpc.ClientConnInterface
	drives *drive.Client
}

func newGoDriver(t *testing.T, conn grpc.ClientConnInterface) *goDriver {
	drives := drive.New(pb.NewDriveClient(conn), drive.Options{})
	t.Cleanup(drives.Close)
	return &goDriver{ctx: t.Context(), conn: conn, drives: drives}
}

func (d *goDriver) do(s *site, r *row) (answer, error) { return r.api(&caller{s, d.conn, d}) }

func (d *goDriver) upload(local, remote string) error {
	_, err := d.drives.Put(d.ctx, drive.Each(drive.Upload{Source: local, Path: remote}))
	return err
}

func (d *goDriver) download(remote, local string) error {
	_, err := d.drives.Get(d.ctx, drive.Each(drive.Download{Path: remote, Target: local}))
	return err
}

func connectGo(t *testing.T, _ *site, asMember client.Config) driver {
	return newGoDriver(t, dial(t, asMember))
}

// connectGRPC uses gRPC's default settings, as a client in another language would.
func connectGRPC(t *testing.T, _ *site, asMember client.Config) driver {
	certificate, err := tls.X509KeyPair(asMember.Certificate, asMember.Key)
	testutil.NoError(t, err)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(asMember.CA)
	config := &tls.Config{ServerName: pki.ServerName(asMember.Cluster), RootCAs: authorities, Certificates: []tls.Certificate{certificate}}
	conn, err := grpc.NewClient("passthrough:///"+asMember.Addresses[0], grpc.WithTransportCredentials(credentials.NewTLS(config)))
	testutil.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return newGoDriver(t, conn)
}

// commandLine starts the site's program for each command.
type commandLine struct{ used time.Duration }

func (c *commandLine) do(s *site, r *row) (answer, error) {
	var output string
	for line := range strings.SplitSeq(s.expand(r.commands), " && ") {
		cmd := s.command("member", line)
		printed, err := testutil.Try(cmd)
		if cmd.ProcessState != nil {
			c.used += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		}
		if err != nil {
			return nil, err
		}
		output = printed
	}
	return output, nil
}

func (c *commandLine) cpuTime() time.Duration { return c.used }
