package proxy

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

// serve starts a server on loopback that answers with the client's address.
func serve(t *testing.T, trusted string, maxConns int, proxyProtocol bool) (address string) {
	t.Helper()
	proxies, err := Parse([]string{trusted, "10.0.0.0/8"})
	if err != nil {
		t.Fatal(err)
	}
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: proxies.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		io.WriteString(w, host)
	}))}
	go server.Serve(proxies.Listener(tcp, maxConns, proxyProtocol))
	t.Cleanup(func() { server.Close() })
	return tcp.Addr().String()
}

// clientSeen sends a request on a new connection that stays open. It returns "" if it is refused.
func clientSeen(t *testing.T, address, proxyHeader, forwardedFor string) string {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	io.WriteString(c, proxyHeader+"GET / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: "+forwardedFor+"\r\n\r\n")
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil || res.StatusCode != http.StatusOK {
		return ""
	}
	var body strings.Builder
	io.Copy(&body, res.Body)
	return body.String()
}

func proxyHeader(client string) string { return "PROXY TCP4 " + client + " 127.0.0.1 1000 443\r\n" }

func TestClientAddress(t *testing.T) {
	for _, test := range []struct {
		name, trusted              string
		proxyProtocol              bool
		header, forwardedFor, want string
	}{
		{"forwarded", "127.0.0.1", false, "", "192.0.2.7", "192.0.2.7"},
		{"forged entry before two proxies", "127.0.0.1", false, "", "198.51.100.1, 2001:db8::7, 10.1.1.1", "2001:db8::7"},
		{"malformed", "127.0.0.1", false, "", "192.0.2.7, nonsense", "127.0.0.1"},
		{"forwarded by an untrusted peer", "127.0.0.9", false, "", "192.0.2.7", "127.0.0.1"},
		{"PROXY, with a forged header", "127.0.0.1", true, proxyHeader("192.0.2.7"), "198.51.100.1", "192.0.2.7"},
		{"PROXY missing", "127.0.0.1", true, "", "192.0.2.7", ""},
		{"PROXY from an untrusted peer", "127.0.0.9", true, proxyHeader("192.0.2.7"), "", ""},
		{"direct client beside PROXY", "127.0.0.9", true, "", "", "127.0.0.1"},
	} {
		if got := clientSeen(t, serve(t, test.trusted, 10, test.proxyProtocol), test.header, test.forwardedFor); got != test.want {
			t.Errorf("%s: the client is %q, want %q", test.name, got, test.want)
		}
	}
}

func TestOneClientCannotFillTheListener(t *testing.T) {
	const maxConns = 4
	address := serve(t, "127.0.0.1", maxConns, true)
	for i := range maxConns {
		if clientSeen(t, address, proxyHeader("192.0.2.1"), "") == "" {
			t.Fatalf("connection %d is refused although there is room", i)
		}
	}
	if clientSeen(t, address, proxyHeader("192.0.2.2"), "") == "" {
		t.Error("a client from another address is refused")
	}
}
