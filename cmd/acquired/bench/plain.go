package bench

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxPlainConns is the most connections of a plainConn to all nodes together.
const maxPlainConns = 10

// plainConn calls a cluster as a service in another language does: one gRPC call for each request,
// to each node in turn, with gRPC's default settings and without batching or retries.
type plainConn struct {
	grpc.ClientConnInterface // for streams, which no workload uses
	conns                    []*grpc.ClientConn
	calls                    atomic.Uint64
	headers                  metadata.MD
}

// dialPlain connects to every member, once for each caller if the limit allows.
func dialPlain(ctx context.Context, c *client.Client, as cli.ContextFile, read client.Read, callers int) (*plainConn, error) {
	certificate, err := tls.X509KeyPair([]byte(as.Certificate), []byte(as.Key))
	if err != nil {
		return nil, cli.Usage("--client grpc needs a context with a certificate: %v", err)
	}
	config := &tls.Config{ServerName: "node." + as.Cluster + ".acquired.internal", RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}}
	config.RootCAs.AppendCertsFromPEM([]byte(as.CA))
	members, err := membersOf(ctx, c)
	if err != nil {
		return nil, err
	}
	p := &plainConn{ClientConnInterface: c, headers: metadata.Pairs("acquired-read", string(read))}
	for range max(1, min(callers, maxPlainConns/len(members))) {
		for _, node := range members {
			conn, err := grpc.NewClient("passthrough:///"+node.Address, grpc.WithTransportCredentials(credentials.NewTLS(config)))
			if err != nil {
				return nil, errors.Join(err, p.Close())
			}
			p.conns = append(p.conns, conn)
		}
	}
	// Connect before the measurement, and let each node catch up with the accounts.
	for range p.conns {
		if _, err := pb.NewIdentityClient(p).Inspect(ctx, &pb.InspectRequest{}); err != nil {
			return nil, errors.Join(err, p.Close())
		}
	}
	return p, nil
}

// Invoke implements grpc.ClientConnInterface.
func (p *plainConn) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	conn := p.conns[p.calls.Add(1)%uint64(len(p.conns))]
	return fault.FromGRPC(conn.Invoke(metadata.NewOutgoingContext(ctx, p.headers), method, request, response, options...))
}

func (p *plainConn) Close() (err error) {
	for _, conn := range p.conns {
		err = errors.Join(err, conn.Close())
	}
	return err
}
