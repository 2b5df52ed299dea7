package drive

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"acquired/jepsen/internal/testutil"
)

const roundTrip = 60 * time.Millisecond

// farConn receives everything one round trip late, and counts what it sends.
type farConn struct {
	net.Conn
	delayed *io.PipeReader
	sent    *atomic.Int64
}

func newFarConn(near net.Conn, sent *atomic.Int64) *farConn {
	type packet struct {
		data    []byte
		arrives time.Time
	}
	line := make(chan packet, 1<<16)
	go func() {
		defer close(line)
		for {
			data := make([]byte, 512)
			n, err := near.Read(data)
			if err != nil {
				return
			}
			line <- packet{data[:n], time.Now().Add(roundTrip)}
		}
	}()
	delayed, deliver := io.Pipe()
	go func() {
		defer deliver.Close()
		for p := range line {
			time.Sleep(time.Until(p.arrives)) // virtual
			_, _ = deliver.Write(p.data)      // fails after Close
		}
	}()
	return &farConn{near, delayed, sent}
}

func (c *farConn) Read(b []byte) (int, error) { return c.delayed.Read(b) }

func (c *farConn) Write(b []byte) (int, error) {
	c.sent.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func (c *farConn) Close() error {
	c.delayed.Close()
	return c.Conn.Close()
}

// useFarHTTP2 sends all later requests over one HTTP/2 connection from far away.
func (s *site) useFarHTTP2() (sent *atomic.Int64) {
	sent = new(atomic.Int64)
	near := testutil.Must(s.Local("node1")(s.t.Context(), "node1:7404"))
	far := newFarConn(near, sent)
	s.t.Cleanup(func() {
		far.Close()
		time.Sleep(2 * roundTrip) // virtual: the line empties
	})
	s.transport = &http.Transport{
		TLSClientConfig: s.nodeTLS(), ForceAttemptHTTP2: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return far, nil },
	}
	equal(s.t, "protocol", s.http("OPTIONS", davRoot, "", 200).ProtoMajor, 2)
	return sent
}

func TestHTTP2UploadFromFarAway(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		rosa, content := s.davUser("/user/rosa"), strings.Repeat("x", 12*mebibyte)
		sent := s.useFarHTTP2()
		s.http("PUT", davRun7+"big", content, 401)
		equal(s.t, "an upload without a login stops within the window", sent.Load() < 3*mebibyte, true)

		began := time.Now()
		rosa.do("PUT", davRun7+"big", content, 201)
		if trips := int(time.Since(began) / roundTrip); trips > 12 {
			s.t.Errorf("12 MiB took %d round trips, want at most 12", trips)
		}
	})
}

// More calls than a user has memory for share a connection. Those that wait must not use up its window.
func TestHTTP2CallsDoNotBlockEachOther(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		rosa, body := s.davUser("/user/rosa"), "{}"+strings.Repeat(" ", 7*mebibyte)
		s.useFarHTTP2()
		var calls sync.WaitGroup
		for i := range 8 {
			req := testutil.Must(http.NewRequest("POST", "https://node1:7404/v1/identity/whoami", strings.NewReader(body)))
			req.Header = http.Header{"Authorization": {rosa.authorization}, "Content-Type": {"application/json"}}
			if i%4 > 0 {
				req.ContentLength = -1
			}
			calls.Go(func() {
				res := testutil.Must(s.transport.RoundTrip(req))
				defer res.Body.Close()
				if res.StatusCode != http.StatusOK {
					s.t.Errorf("call %d: %s %s", i, res.Status, testutil.Must(io.ReadAll(res.Body)))
				}
			})
		}
		calls.Wait()
	})
}

// Together these calls exceed the backlog, but each has a connection on which it can wait.
func TestHTTP2CallsOnTheirOwnConnectionsWait(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		rosa, body := s.davUser("/user/rosa"), "{}"+strings.Repeat(" ", 14*mebibyte)
		var connections []http.RoundTripper
		for range 10 {
			s.useFarHTTP2()
			connections = append(connections, s.transport)
		}
		var calls sync.WaitGroup
		for i, connection := range connections {
			req := testutil.Must(http.NewRequest("POST", "https://node1:7404/v1/identity/whoami", strings.NewReader(body)))
			req.Header = http.Header{"Authorization": {rosa.authorization}, "Content-Type": {"application/json"}}
			calls.Go(func() {
				res := testutil.Must(connection.RoundTrip(req))
				defer res.Body.Close()
				if res.StatusCode != http.StatusOK {
					s.t.Errorf("call %d: %s %s", i, res.Status, testutil.Must(io.ReadAll(res.Body)))
				}
			})
		}
		calls.Wait()
	})
}
