package clustertest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"strconv"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// wireTo connects to a node as somebody who does not use the Go client: no
// retries, no headers but those in the context, nothing checked beforehand. No
// pair is no certificate.
func wireTo(t testing.TB, cluster *servertest.Cluster, node string, pair *pki.Pair) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+servertest.Address(node),
		grpc.WithTransportCredentials(credentials.NewTLS(wireTLS(t, cluster, pair))), grpc.WithDisableRetry(),
		grpc.WithContextDialer(cluster.Local(node)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func wireTLS(t testing.TB, cluster *servertest.Cluster, pair *pki.Pair) *tls.Config {
	t.Helper()
	config := &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: pki.ServerName(cluster.Authority().Cluster()), RootCAs: roots(cluster),
		NextProtos: []string{pki.ProtocolGRPC},
	}
	if pair != nil {
		certificate, err := tls.X509KeyPair(pair.CertificatePEM, pair.KeyPEM)
		if err != nil {
			t.Fatal(err)
		}
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil }
	}
	return config
}

// frames calls a node with what no gRPC client would send.
type frames struct {
	transport *http.Transport
	node      string
}

// framesTo is wireTo for frames.
func framesTo(t testing.TB, cluster *servertest.Cluster, node string, pair *pki.Pair) *frames {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: wireTLS(t, cluster, pair), ForceAttemptHTTP2: true, DialContext: dialContext(cluster, node)}
	t.Cleanup(transport.CloseIdleConnections)
	return &frames{transport, node}
}

// send makes a call whose message has a length, but may have fewer bytes. Headers are in pairs.
func (f *frames) send(ctx context.Context, method string, length uint32, message []byte, headers ...string) error {
	body := append(binary.BigEndian.AppendUint32([]byte{0}, length), message...)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+servertest.Address(f.node)+method, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := f.transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if _, err := io.Copy(io.Discard, res.Body); err != nil {
		return err
	}
	code, err := strconv.Atoi(cmp.Or(res.Trailer.Get("Grpc-Status"), res.Header.Get("Grpc-Status")))
	if err != nil {
		return err
	}
	return status.Error(codes.Code(code), cmp.Or(res.Trailer.Get("Grpc-Message"), res.Header.Get("Grpc-Message")))
}

func roots(cluster *servertest.Cluster) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(cluster.Authority().CertificatePEM())
	return pool
}

// dialContext is for net/http, which names networks.
func dialContext(cluster *servertest.Cluster, node string) func(ctx context.Context, network, address string) (net.Conn, error) {
	dial := cluster.Local(node)
	return func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) }
}

// withHeaders gives a context for calls with those headers, in pairs.
func withHeaders(ctx context.Context, pairs ...string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, pairs...)
}
