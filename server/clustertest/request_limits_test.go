//go:build !quick

package clustertest

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// sendHTTP1 opens a connection to node1's HTTPS port and sends the start of a request.
func sendHTTP1(t *testing.T, cluster *servertest.Cluster, target, headers, body string) net.Conn {
	t.Helper()
	raw, err := cluster.Local("node1")(t.Context(), "node1:7404")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raw.Close() })
	conn := tls.Client(raw, &tls.Config{ServerName: pki.ServerName(servertest.ClusterID), RootCAs: roots(cluster)})
	if _, err := fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: console.test\r\n%s\r\n%s", target, headers, body); err != nil {
		t.Fatal(err)
	}
	return conn
}

func startWithConsole(t *testing.T) (*servertest.Cluster, *tls.Certificate) {
	t.Helper()
	certificate := webCertificate(t)
	return servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
		c.HTTPS = &server.HTTPSConfig{Listen: c.Node + ":7404", URL: console + ":443", Certificate: certificate}
	}}), certificate
}

func authorization(cluster *servertest.Cluster, principal string) string {
	return "Authorization: Bearer " + cluster.Credential(principal).Token + "\r\n"
}

// TestLargeRequestsWaitForMemory: REST and gRPC requests share one budget for each principal.
func TestLargeRequestsWaitForMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, _ := startWithConsole(t)
		cluster.Principal("/user/greedy")
		cluster.Principal("/user/other")
		var stalled []net.Conn
		for _, length := range []int{16 << 20, 16 << 20, 8 << 20, 4 << 20, 2 << 20} { // leaves 2 MiB
			headers := fmt.Sprintf("%sAcquired-Timeout: 300\r\nContent-Length: %d\r\n", authorization(cluster, "/user/greedy"), length)
			stalled = append(stalled, sendHTTP1(t, cluster, "POST /v1/ledger/transfer", headers, "{"))
			synctest.Wait()
		}
		ledger := pb.NewLedgerClient(wireTo(t, cluster, "node1", nil))
		send := func(principal string, length int, options ...grpc.CallOption) error {
			ctx := withHeaders(t.Context(), bearer(cluster.Credential(principal).Token)...)
			_, err := ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{{Description: strings.Repeat("x", length)}}}, options...)
			return fault.FromGRPC(err)
		}
		wantServed := func(what string, err error) {
			t.Helper()
			if !errors.Is(err, fault.Invalid) || !strings.Contains(err.Error(), "transfer") {
				t.Errorf("%s: %v, want the transfer refused as invalid", what, err)
			}
		}
		const large = 1<<20 + 1
		compressed := grpc.UseCompressor(gzip.Name)
		wantBusy(t, send("/user/greedy", large), "too many large requests")
		wantBusy(t, send("/user/greedy", large, compressed), "too many large requests")
		wantServed("a small request", send("/user/greedy", 1000))
		wantServed("another principal", send("/user/other", large))
		wantServed("another principal, compressed", send("/user/other", large, compressed))

		waiting := make(chan error)
		go func() {
			ctx := withHeaders(t.Context(), bearer(cluster.Credential("/user/greedy").Token)...)
			_, err := ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{{Description: strings.Repeat("x", large)}}})
			waiting <- fault.FromGRPC(err)
		}()
		synctest.Wait()
		stalled[0].Close()
		wantServed("after memory was released", <-waiting)
	})
}

// TestStalledRequestsAreClosed: on every route, a body that never arrives frees its connection.
func TestStalledRequestsAreClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, _ := startWithConsole(t)
		cluster.Principal(rosa)
		for _, target := range []string{
			"POST /v1/ledger/balance", "POST /v1/identity/login-password", "POST /v1/acl/watch", "POST /v1/none", "GET /v1/identity/whoami",
			"GET /v1/openapi.json", "GET /metrics", "GET /healthz", "POST /login", "GET /",
		} {
			for _, headers := range []string{"", authorization(cluster, rosa)} {
				for length, body := range map[string]string{"Content-Length: 100\r\n": "{", "Transfer-Encoding: chunked\r\n": "1\r\n{\r\n"} {
					conn := sendHTTP1(t, cluster, target, headers+length, body)
					timeout := time.AfterFunc(40*time.Second, func() { conn.Close() })
					_, _ = io.Copy(io.Discard, conn)
					if !timeout.Stop() {
						t.Errorf("%s with %q, authenticated %t: still open after 40 s", target, length, headers != "")
					}
				}
			}
		}
	})
}

// TestStreamOutlivesHTTPTimeouts: the server's timeouts do not apply to a stream that is being read.
func TestStreamOutlivesHTTPTimeouts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, _ := startWithConsole(t)
		govern(t, cluster)
		cluster.Principal(rosa, roleFor("View"), roleFor("Read"), roleFor("Admin"))
		res, err := http.ReadResponse(bufio.NewReader(sendHTTP1(t, cluster, "GET /v1/acl/watch", authorization(cluster, rosa), "")), nil)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		for lines := bufio.NewScanner(res.Body); ctx.Err() == nil; {
			if !lines.Scan() || res.StatusCode != http.StatusOK || strings.Contains(lines.Text(), "fault") {
				t.Fatalf("the stream ended: %s, %q, %v", res.Status, lines.Text(), lines.Err())
			}
		}
	})
}

func TestInputIsNeverIgnored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, _ := startWithConsole(t)
		cluster.Principal(rosa)
		api, token := overHTTPS(t, cluster, "node1", nil), "Bearer "+cluster.Credential(rosa).Token
		for _, test := range []struct{ verb, path, body, want string }{
			{"GET", "/v1/ledger/accounts?under=/account/a;limit=5", "", "malformed"},
			{"GET", "/v1/ledger/accounts?under=%zz", "", "malformed"},
			{"GET", "/v1/ledger/statement?newest_first=true&newestFirst=false", "", "2 times"},
			{"GET", "/v1/ledger/accounts", `{"under":"/account/a"}`, "cannot have a body"},
			{"POST", "/v1/ledger/accounts?under=/account/a", "{}", "cannot have query parameters"},
		} {
			got := api.ask(test.verb, test.path, []byte(test.body), "Authorization", token)
			if got.status != http.StatusBadRequest || !strings.Contains(string(got.body), test.want) {
				t.Errorf("%s %s: %v, want 400 %q", test.verb, test.path, got, test.want)
			}
		}
	})
}

func TestHealthOnHTTPSPort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, certificate := startWithConsole(t)
		b := newBrowser(t, cluster, "node1", certificate)
		b.want("health by any host name", b.send("/healthz", nil, "Host", "10.0.0.1"), 200, "ok")
		b.want("readiness by any host name", b.send("/readyz", nil, "Host", "10.0.0.1"), 200, "ok")
		b.want("a URL that names port 443", b.send("/login", nil), 200, "Log in")
	})
}
