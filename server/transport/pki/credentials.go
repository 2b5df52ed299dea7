package pki

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base32"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Credentials hold a node's certificate and key, and the CAs that it trusts. Renew can replace these while
// the node runs, but the node's identity never changes. They are safe for concurrent use. Create them with
// [LoadCredentials]: the zero value is not usable.
type Credentials struct {
	// Cluster and Node are the ids in the node's certificate.
	Cluster string
	Node    string
	current atomic.Pointer[tlsState]
}

// tlsState is the part of Credentials that Renew replaces atomically. It is immutable once stored.
type tlsState struct {
	// certificate includes the private key and the parsed Leaf.
	certificate tls.Certificate
	roots       *x509.CertPool
	// authorities holds the fingerprints of roots.
	authorities []string
	// rootsPEM is roots encoded again, without any other text from the CA file.
	rootsPEM []byte
	// The server configurations for ProtocolRaft, ProtocolGRPC, ProtocolRenewed and HTTPS.
	raft, grpc, renewed, https *tls.Config
}

// Expires returns when the node's certificate expires. An [Authority] never issues one that outlasts the CA.
func (c *Credentials) Expires() time.Time { return c.current.Load().certificate.Leaf.NotAfter }

// Authorities returns the fingerprints of the trusted CAs, starting with the one that signed the node's
// certificate. A fingerprint is the first 5 bytes of the certificate's SHA-256, in base32.
func (c *Credentials) Authorities() []string { return c.current.Load().authorities }

// AuthoritiesPEM returns the CA certificates that the node trusts.
func (c *Credentials) AuthoritiesPEM() string { return string(c.current.Load().rootsPEM) }

// Renew switches to the certificate and CAs of the given credentials, which must belong to the same node.
// It affects only new connections.
func (c *Credentials) Renew(with *Credentials) error {
	if with.Cluster != c.Cluster || with.Node != c.Node {
		return fmt.Errorf("the certificate is for node %s in cluster %s, not for node %s in cluster %s", with.Node, with.Cluster, c.Node, c.Cluster)
	}
	c.current.Store(with.current.Load())
	return nil
}

// LogValue keeps the key out of logs.
func (c *Credentials) LogValue() slog.Value {
	return slog.GroupValue(
		slog.String("cluster", c.Cluster),
		slog.String("node", c.Node),
		slog.Time("expires", c.Expires()),
	)
}

// LoadCredentials parses and verifies a node's credentials. caPEM may hold several CAs, so that the CA can
// be rotated without downtime. The certificate must be a node's, match the key, be signed by one of the
// CAs, and be valid at now.
func LoadCredentials(caPEM, certPEM, keyPEM []byte, now time.Time) (*Credentials, error) {
	trusted, err := parseAuthorities(caPEM)
	if err != nil {
		return nil, fmt.Errorf("CA certificate: %w", err)
	}
	roots := poolOf(trusted)
	certificate, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("node certificate and key: %w", err)
	}
	identity, err := IdentityOf(certificate.Leaf)
	if err != nil {
		return nil, fmt.Errorf("node certificate: %w", err)
	}
	if identity.Role != RoleNode {
		return nil, fmt.Errorf("node certificate: %s is not a node", identity.uri())
	}
	if err := verifyNode(certificate.Leaf, identity, roots, now); err != nil {
		return nil, fmt.Errorf("certificate of node %s: %w", identity.Name, err)
	}
	c := &Credentials{Cluster: identity.Cluster, Node: identity.Name}
	state := &tlsState{certificate: certificate, roots: roots, authorities: fingerprintsOf(trusted, certificate.Leaf)}
	for _, root := range trusted {
		state.rootsPEM = append(state.rootsPEM, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Raw})...)
	}
	state.raft = state.serverConfig(ProtocolRaft, tls.RequireAndVerifyClientCert, c.admitNode)
	state.grpc = state.serverConfig(ProtocolGRPC, tls.VerifyClientCertIfGiven, c.admitCaller)
	state.renewed = state.renewedServerConfig(c.admitCaller)
	state.https = state.serverConfig(ProtocolGRPC, tls.VerifyClientCertIfGiven, c.admitCaller)
	state.https.NextProtos = httpProtocols
	c.current.Store(state)
	return c, nil
}

// verifyNode verifies a node's certificate as its peers will, both as a server and as a client. A bad
// certificate then fails when it is loaded, rather than in every handshake.
func verifyNode(leaf *x509.Certificate, identity Identity, roots *x509.CertPool, now time.Time) error {
	for _, name := range []string{ServerName(identity.Cluster), nodeServerName(identity.Cluster, identity.Name)} {
		if err := leaf.VerifyHostname(name); err != nil {
			return err
		}
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		_, err := leaf.Verify(x509.VerifyOptions{
			Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage},
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// parseAuthorities parses one or more CA certificates. It is stricter than x509.CertPool, which skips
// malformed certificates, and accepts those that are not CAs.
func parseAuthorities(caPEM []byte) (all []*x509.Certificate, err error) {
	block, rest := pem.Decode(caPEM)
	if block == nil {
		return nil, errors.New("no PEM block found")
	}
	for ; block != nil; block, rest = pem.Decode(rest) {
		if block.Type != certificateBlock {
			return nil, fmt.Errorf("PEM block is a %s, not a %s", block.Type, certificateBlock)
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		if !certificate.IsCA {
			return nil, fmt.Errorf("the certificate of %s is not a CA certificate", certificate.Subject)
		}
		all = append(all, certificate)
	}
	return all, nil
}

func poolOf(authorities []*x509.Certificate) *x509.CertPool {
	roots := x509.NewCertPool()
	for _, authority := range authorities {
		roots.AddCert(authority)
	}
	return roots
}

// fingerprintsOf returns the fingerprints of the CAs, starting with the one that signed leaf.
func fingerprintsOf(authorities []*x509.Certificate, leaf *x509.Certificate) (names []string) {
	for _, authority := range authorities {
		sum := sha256.Sum256(authority.Raw)
		name := strings.ToLower(base32.StdEncoding.EncodeToString(sum[:5]))
		if leaf.CheckSignatureFrom(authority) == nil {
			names = slices.Insert(names, 0, name)
		} else {
			names = append(names, name)
		}
	}
	return names
}
