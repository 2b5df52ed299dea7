package client

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func answeringService() *service {
	return &service{inspect: func(context.Context) (*pb.InspectResponse, error) { return &pb.InspectResponse{}, nil }}
}

func TestCAIsReadAgain(t *testing.T) {
	t.Setenv("ACQUIRED_HOME", t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		n.serve(t, "first:1", answeringService())
		n.serve(t, "old:1", answeringService())
		path := filepath.Join(t.TempDir(), "context")
		writeContext(t, path, contextOf(n.config("first:1")))
		config, err := LoadContext(path)
		if err != nil {
			t.Fatal(err)
		}
		config.Dialer = n.dial
		c := mustDial(t, config)
		call := func(address string) error {
			_, err := pb.NewIdentityClient(c.Node(address)).Inspect(t.Context(), &pb.InspectRequest{})
			return err
		}
		wantNewNodeTrusted := func(address string) {
			t.Helper()
			n.serve(t, address, answeringService())
			if err := call(address); err != nil {
				t.Errorf("%s: %v", address, err)
			}
		}

		n.authority = newNetwork(t).authority
		writeContext(t, path, contextOf(n.config("first:1")))
		wantNewNodeTrusted("replaced:1")

		other := contextOf(newNetwork(t).config("first:1"))
		other.Cluster = "other"
		writeContext(t, path, other)
		wantNewNodeTrusted("file-of-another-cluster:1")

		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		wantNewNodeTrusted("file-removed:1")
		if err := call("old:1"); !isCertificateFault(err) {
			t.Errorf("a node of the forgotten CA: got %v, want a certificate's failure", err)
		}
	})
}

// socketLike accepts writes after the peer has closed, as a TCP socket does until a reset arrives. A pipe refuses them
// at once, and gRPC would then give up before it reads the peer's TLS alert.
type socketLike struct{ net.Conn }

func (c socketLike) Write(data []byte) (int, error) {
	written, err := c.Conn.Write(data)
	if errors.Is(err, io.ErrClosedPipe) {
		return len(data), nil
	}
	return written, err
}

func (n *network) dialSocket(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return socketLike{conn}, nil
}

// TestCertificateFailureIsNamed, although another node is down, and the call ends at its deadline.
func TestCertificateFailureIsNamed(t *testing.T) {
	wants := map[string]string{
		"node":   "up:1: cannot verify the node's certificate: x509: certificate signed by unknown authority",
		"client": "up:1: the node refused the client's certificate: tls: unknown certificate authority",
	}
	for whose, want := range wants {
		synctest.Test(t, func(t *testing.T) {
			n, foreign := newNetwork(t), operatorConfig(t)
			n.serve(t, "up:1", answeringService())
			config := n.config("up:1", "down:1").Stranger()
			config.Timeout = 5 * time.Second
			config.Dialer = n.dialSocket
			if whose == "node" {
				config.CA = foreign.CA
			} else {
				config.Certificate, config.Key = foreign.Certificate, foreign.Key
			}
			c, err := newClient(config)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			_, readErr := c.Identity.Inspect(t.Context(), &pb.InspectRequest{})
			_, writeErr := c.Ledger.Transfer(t.Context(), &pb.TransferRequest{})
			for _, err := range []error{readErr, writeErr} {
				f, ok := errors.AsType[*fault.Fault](err)
				if !ok || f.Kind != fault.Unavailable || f.Details["certificate"] != whose || !strings.HasPrefix(f.Message, want) {
					t.Errorf("got %v, want %s", err, want)
				}
				if got := fault.OutcomeOf(err); got != fault.Definite {
					t.Errorf("%v: got the outcome %s, want definite", err, got)
				}
			}
		})
	}
}
