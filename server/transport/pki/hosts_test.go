package pki

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"
)

// TestHosts: a node's certificate is valid for its hosts, and no host lets it pass for another node.
func TestHosts(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t, "c1", time.Now())
	hosts := []string{"192.0.2.1", "2001:db8::1", "Meta.Example.org.", "stack_node_1", "meta.acquired.internal", nodeServerName("c1", "n1")}
	pair, err := authority.IssueNode("n1", time.Now(), hosts...)
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := tls.X509KeyPair(pair.CertificatePEM, pair.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	for _, host := range hosts {
		if err := loaded.Leaf.VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
	for _, host := range []string{nodeServerName("c1", "n2"), "N2.node.c1.ACQUIRED.internal.", strings.Repeat("a.", 127) + "a", "*.example.org", "a..b", "a:7400", ""} {
		if _, err := authority.IssueNode("n1", time.Now(), host); err == nil {
			t.Errorf("%q: issued, want an error", host)
		}
	}
}

// TestEd25519Authority: the CA of an earlier release still loads, and issues P-256 keys.
func TestEd25519Authority(t *testing.T) {
	t.Parallel()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := *newAuthority(t, "c1", time.Now()).certificate
	template.SignatureAlgorithm, template.PublicKey = 0, nil
	old, err := sign(&template, &template, key, key)
	if err != nil {
		t.Fatal(err)
	}
	authority, err := LoadAuthority(old.CertificatePEM, old.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	pair := issueNode(t, authority, "n1", time.Now())
	credentials, err := LoadCredentials(old.CertificatePEM, pair.CertificatePEM, pair.KeyPEM, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if got, ok := credentials.current.Load().certificate.PrivateKey.(*ecdsa.PrivateKey); !ok {
		t.Errorf("the node's key is a %T, want ECDSA", got)
	}
}

// TestSiteCertificate: only a gRPC client that requests a name of the site's certificate gets it.
func TestSiteCertificate(t *testing.T) {
	t.Parallel()
	now := time.Now()
	authority, public := newAuthority(t, "c1", now), newAuthority(t, "c1", now)
	own, err := authority.IssueNode("n1", now, "n1.example.org", "192.0.2.1")
	if err != nil {
		t.Fatal(err)
	}
	// This certificate even has the node's internal names.
	sitePair, err := public.IssueNode("n1", now, "site.example.org")
	if err != nil {
		t.Fatal(err)
	}
	site, err := tls.X509KeyPair(sitePair.CertificatePEM, sitePair.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	server := loadCredentials(t, authority, own, now).SiteServerTLS(func() *tls.Certificate { return &site })
	node, foreign := issueNode(t, authority, "n2", now), issueOperator(t, public, "ada", now)

	tests := []struct {
		name, protocol string
		signer         *Authority
	}{
		{"site.example.org", ProtocolGRPC, public},
		{"n1.example.org", ProtocolGRPC, authority},
		{"192.0.2.1", ProtocolGRPC, authority},
		{ServerName("c1"), ProtocolGRPC, authority},
		{nodeServerName("c1", "n1"), ProtocolGRPC, authority},
		{nodeServerName("c1", "n1"), ProtocolRaft, authority},
	}
	for _, tt := range tests {
		client := caller(t, tt.signer, tt.protocol, &node)
		client.ServerName = tt.name
		if got := connect(t, server, client); got.server != nil || got.client != nil {
			t.Errorf("%s at %s: got %+v, want a connection", tt.protocol, tt.name, got)
		}
	}

	raft := caller(t, public, ProtocolRaft, &node)
	raft.ServerName = "site.example.org"
	if _, ok := errors.AsType[x509.HostnameError](connect(t, server, raft).client); !ok {
		t.Error("Raft did not get the node's certificate")
	}
	stranger := caller(t, public, ProtocolGRPC, &foreign)
	stranger.ServerName = "site.example.org"
	checkRefused(t, "a client certificate from the site's CA", connect(t, server, stranger).server, "unknown authority")
}

func TestHTTPSChoosesTheCertificateByName(t *testing.T) {
	t.Parallel()
	now := time.Now()
	authority, public := newAuthority(t, "c1", now), newAuthority(t, "c1", now)
	own, err := authority.IssueNode("n1", now, "n1.example.org", "shared.example.org", "192.0.2.1")
	if err != nil {
		t.Fatal(err)
	}
	credentials := loadCredentials(t, authority, own, now)
	siteCertificate := func(template x509.Certificate) *tls.Certificate {
		template.SerialNumber, template.NotBefore, template.NotAfter = big.NewInt(1), now, now.Add(time.Hour)
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		der, err := x509.CreateCertificate(rand.Reader, &template, public.certificate, key.Public(), public.key)
		if err != nil {
			t.Fatal(err)
		}
		return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	}
	named := siteCertificate(x509.Certificate{DNSNames: []string{"site.example.org", "*.files.example.org", "shared.example.org"}})
	forAddress := siteCertificate(x509.Certificate{IPAddresses: []net.IP{net.IPv4(192, 0, 2, 9)}})
	commonNameOnly := siteCertificate(x509.Certificate{Subject: pkix.Name{CommonName: "site.example.org"}})

	tests := []struct {
		site     *tls.Certificate
		name     string
		wantSite bool
	}{
		{named, "site.example.org", true},
		{named, "SITE.example.org", true},
		{named, "a.files.example.org", true},
		{named, "shared.example.org", true},
		{named, "n1.example.org", false},
		{named, "192.0.2.1", false},
		{named, ServerName("c1"), false},
		{forAddress, "192.0.2.9", true},
		{forAddress, "n1.example.org", false},
		{commonNameOnly, "site.example.org", true},
		{nil, "site.example.org", false},
	}
	for _, tt := range tests {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			if version == tls.VersionTLS12 && credentials.isInternalName(tt.name) {
				continue
			}
			var gotSite bool
			client := &tls.Config{ServerName: tt.name, MaxVersion: version, InsecureSkipVerify: true}
			client.VerifyConnection = func(state tls.ConnectionState) error {
				gotSite = state.PeerCertificates[0].CheckSignatureFrom(public.certificate) == nil
				return nil
			}
			got := connect(t, credentials.HTTPSServerTLS(func() *tls.Certificate { return tt.site }), client)
			if got.client != nil || gotSite != tt.wantSite {
				t.Errorf("%s over %s: got the site's certificate: %t, and %v; want %t", tt.name, tls.VersionName(version), gotSite, got.client, tt.wantSite)
			}
		}
	}
}

// A load balancer often sends no name, and may know no Ed25519.
func TestHTTPSAvoidsANodeKeyThatTheClientCannotUse(t *testing.T) {
	t.Parallel()
	site := &tls.Certificate{Leaf: &x509.Certificate{PublicKeyAlgorithm: x509.RSA, DNSNames: []string{"site.example.org"}}}
	common := []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256, tls.PSSWithSHA256}
	tests := []struct {
		nodeKey  x509.PublicKeyAlgorithm
		offered  []tls.SignatureScheme
		wantSite bool
	}{
		{x509.Ed25519, common, true},
		{x509.Ed25519, []tls.SignatureScheme{tls.PSSWithSHA256, tls.Ed25519}, false},
		{x509.ECDSA, common, false},
	}
	for _, tt := range tests {
		node := &tls.Certificate{Leaf: &x509.Certificate{PublicKeyAlgorithm: tt.nodeKey, DNSNames: []string{"n1.example.org"}}}
		for _, name := range []string{"", "n1.example.org"} {
			hello := &tls.ClientHelloInfo{ServerName: name, SignatureSchemes: tt.offered}
			if gotSite := chooseCertificate(hello, site, node) == site; gotSite != tt.wantSite {
				t.Errorf("%q with %v, at a node with %s: got the site's certificate: %t, want %t", name, tt.offered, tt.nodeKey, gotSite, tt.wantSite)
			}
		}
	}
}
