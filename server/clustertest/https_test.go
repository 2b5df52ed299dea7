package clustertest

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// withHTTPS is an Options.Configure.
func withHTTPS(c *server.Config) { c.HTTPS = &server.HTTPSConfig{Listen: c.Node + ":7404"} }

// rester asks a node for JSON over HTTPS.
type rester struct {
	t      testing.TB
	client http.Client
	base   string
}

// overHTTPS gives one that shows the certificate, if there is one.
func overHTTPS(t testing.TB, cluster *servertest.Cluster, node string, pair *pki.Pair) *rester {
	t.Helper()
	name := pki.ServerName(cluster.Authority().Cluster())
	config := &tls.Config{MinVersion: tls.VersionTLS13, ServerName: name, RootCAs: roots(cluster)}
	if pair != nil {
		certificate, err := tls.X509KeyPair(pair.CertificatePEM, pair.KeyPEM)
		if err != nil {
			t.Fatal(err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	dial := cluster.Local(node)
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}
	transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, node+":7404") }
	t.Cleanup(transport.CloseIdleConnections)
	return &rester{t, http.Client{Transport: transport}, "https://" + name}
}

// reply is what came back.
type reply struct {
	status int
	header http.Header
	body   []byte
}

func (r reply) String() string { return fmt.Sprintf("%d %.300s", r.status, r.body) }

// fault gives the refusal in the reply, or nil.
func (r reply) fault() error {
	if r.status == http.StatusOK {
		return nil
	}
	var problem struct{ Title, Detail string }
	if err := json.Unmarshal(r.body, &problem); err != nil {
		return fmt.Errorf("%v is no problem: %w", r, err)
	}
	return fault.Kind(problem.Title).New("%s", problem.Detail)
}

// ask sends a request with headers in pairs. A body is JSON unless they say otherwise.
func (c *rester) ask(verb, path string, body []byte, headers ...string) reply {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, verb, c.base+path, bytes.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	res, err := c.client.Do(request)
	if err != nil {
		c.t.Fatalf("%s %s: %v", verb, path, err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil && ctx.Err() == nil { // a stream goes on until the test has seen enough
		c.t.Fatalf("%s %s: %v", verb, path, err)
	}
	return reply{res.StatusCode, res.Header, b}
}
