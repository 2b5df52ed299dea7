package cluster

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

func TestDiagnoseCertificates(t *testing.T) {
	tests := map[string]struct {
		harm func(*examinedNode)
		want string
	}{
		"current":     {func(*examinedNode) {}, ""},
		"silent":      {func(n *examinedNode) { n.certificate = nil }, ""},
		"old key":     {func(n *examinedNode) { n.certificate.PublicKeyAlgorithm = x509.Ed25519 }, "which has an Ed25519 key"},
		"moved":       {func(n *examinedNode) { n.Address = "[2001:db8::1]:7400" }, "which is not valid for 2001:db8::1"},
		"not renewed": {func(n *examinedNode) { n.certificate.DNSNames = []string{"node2"} }, "which is not valid for lb.example.org"},
		"shares a host": {func(n *examinedNode) {
			n.Address, n.certificate.DNSNames[0] = "node1:7410", "node1"
		}, ""},
	}
	for name, tt := range tests {
		nodes := healthyNodes(time.Now())
		for i, n := range nodes {
			nodes[i].certificate = &x509.Certificate{PublicKeyAlgorithm: x509.ECDSA, DNSNames: []string{n.ID, "lb.example.org"}}
		}
		tt.harm(&nodes[1])
		got := diagnoseCertificates(nodes)
		isNamed := len(got) == 1 && got[0].Node == "node2" && strings.HasSuffix(got[0].Problem, tt.want)
		if tt.want == "" && len(got) > 0 || tt.want != "" && !isNamed {
			t.Errorf("%s: got %+v, want %q", name, got, tt.want)
		}
	}
}
