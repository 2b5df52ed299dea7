package drive

import (
	"crypto/tls"
	"net/http/httptest"
	"testing"
	"time"

	"acquired/server/transport/pki"
)

func TestEachConnectionGetsTheCA(t *testing.T) {
	old, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	next, err := old.Successor(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := next.IssueNode("n1", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := tls.X509KeyPair(pair.CertificatePEM, pair.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	node := httptest.NewUnstartedServer(nil)
	node.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	node.StartTLS()
	defer node.Close()

	options := Options{Cluster: "test", CA: old.CertificatePEM(), StallTimeout: time.Minute}
	for _, trusted := range []*pki.Authority{old, next} {
		options.GetCA = func() ([]byte, error) { return trusted.CertificatePEM(), nil }
		conn, err := options.dialTLS(t.Context(), "tcp", node.Listener.Addr().String())
		if err == nil {
			conn.Close()
		}
		if want := trusted == next; (err == nil) != want {
			t.Errorf("got %v, want a connection: %t", err, want)
		}
	}
}
