package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// The ALPN protocols that share a node's TLS listener.
const (
	// ProtocolRaft carries log replication. Only nodes may use it.
	ProtocolRaft = "acquired-raft/1"
	// ProtocolGRPC carries the public API and the calls between nodes.
	ProtocolGRPC = "h2"
)

// ServerTLS returns the configuration of a node's listener. The protocol that a client offers decides how
// it must authenticate:
//
//   - ProtocolRaft requires the certificate of a node of this cluster.
//   - ProtocolGRPC accepts any certificate of this cluster, or none. A client without one is anonymous
//     until it authenticates in another way. See also [ProtocolRenewed].
//   - A client that offers neither is rejected.
//
// Each handshake uses the current credentials. Afterwards, the connection's NegotiatedProtocol names the
// protocol, and [IdentityOf] its first peer certificate, if there is one, identifies the client.
func (c *Credentials) ServerTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			switch {
			case slices.Contains(hello.SupportedProtos, ProtocolRaft):
				return c.current.Load().raft, nil
			case slices.Contains(hello.SupportedProtos, ProtocolGRPC) && slices.Contains(hello.SupportedProtos, ProtocolRenewed):
				return c.current.Load().renewed, nil
			case slices.Contains(hello.SupportedProtos, ProtocolGRPC):
				return c.current.Load().grpc, nil
			}
			return nil, fmt.Errorf("the caller supports neither protocol %q nor %q", ProtocolRaft, ProtocolGRPC)
		},
	}
}

// SiteServerTLS is like ServerTLS, but a gRPC client that requests (by SNI) a name of the site's own certificate
// gets that one. site returns nil if there is none. Raft and the internal names always get the node's certificate.
func (c *Credentials) SiteServerTLS(site func() *tls.Certificate) *tls.Config {
	config := c.ServerTLS()
	chooseProtocol := config.GetConfigForClient
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		chosen, err := chooseProtocol(hello)
		if err != nil {
			return nil, err
		}
		certificate := site()
		isPrivate := c.isInternalName(hello.ServerName) || slices.Contains(hello.SupportedProtos, ProtocolRaft)
		if isPrivate || certificate == nil || hello.ServerName == "" || hello.SupportsCertificate(certificate) != nil {
			return chosen, nil
		}
		chosen = chosen.Clone()
		chosen.Certificates = []tls.Certificate{*certificate}
		return chosen, nil
	}
	return config
}

// isInternalName reports whether name is one by which nodes and our own clients verify this node.
func (c *Credentials) isInternalName(name string) bool {
	return name == ServerName(c.Cluster) || name == nodeServerName(c.Cluster, c.Node)
}

// httpProtocols are the ALPN protocols of the HTTPS listener.
var httpProtocols = []string{"h2", "http/1.1"}

// publicCiphers are for TLS 1.2, which the WebDAV client of Windows needs. All have forward secrecy and AEAD.
var publicCiphers = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// HTTPSServerTLS returns the configuration of the listener for REST clients and browsers.
//
// A client that requests one of the node's internal DNS names (by SNI) gets the node's certificate, must
// use TLS 1.3, and may present a client certificate of this cluster.
//
// Any other client gets the site's certificate or the node's, depending on the name that it requests, and may
// use TLS 1.2. It is not asked for a client certificate, because a browser would prompt its user. site returns
// nil if the site has no certificate.
func (c *Credentials) HTTPSServerTLS(site func() *tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			current := c.current.Load()
			if c.isInternalName(hello.ServerName) {
				return current.https, nil
			}
			certificate := chooseCertificate(hello, site(), &current.certificate)
			return &tls.Config{
				MinVersion:             tls.VersionTLS12,
				CipherSuites:           publicCiphers,
				NextProtos:             httpProtocols,
				Certificates:           []tls.Certificate{*certificate},
				SessionTicketsDisabled: true,
			}, nil
		},
	}
}

// chooseCertificate returns the certificate for a client of the HTTPS port, by the name that it requests (SNI).
func chooseCertificate(hello *tls.ClientHelloInfo, site, node *tls.Certificate) *tls.Certificate {
	if site == nil {
		return node
	}
	// A node from an earlier release has an Ed25519 key until its certificate is renewed. Browsers and many load
	// balancers cannot complete a handshake with that, even if they verify nothing.
	if leafOf(node).PublicKeyAlgorithm == x509.Ed25519 && !slices.Contains(hello.SignatureSchemes, tls.Ed25519) {
		return site
	}
	name := hello.ServerName
	if name == "" {
		// A client that dials an IP address sends no name. Behind NAT or a load balancer, the local address does
		// not tell which one it dialled.
		if len(leafOf(site).IPAddresses) > 0 {
			return site
		}
		return node
	}
	// A name that neither has gets the site's, because some clients still accept it by its common name.
	if leafOf(site).VerifyHostname(name) != nil && leafOf(node).VerifyHostname(name) == nil {
		return node
	}
	return site
}

// leafOf returns the first certificate of a chain, or one without names if that is malformed.
func leafOf(chain *tls.Certificate) *x509.Certificate {
	if chain.Leaf != nil {
		return chain.Leaf
	}
	if len(chain.Certificate) == 0 {
		return new(x509.Certificate)
	}
	leaf, err := x509.ParseCertificate(chain.Certificate[0])
	if err != nil {
		return new(x509.Certificate)
	}
	return leaf
}

// serverConfig returns the server configuration for one protocol. Session tickets are disabled, because a
// ticket issued for one protocol would also be accepted for the other.
func (s *tlsState) serverConfig(protocol string, auth tls.ClientAuthType, admit func(tls.ConnectionState) error) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{protocol},
		Certificates:           []tls.Certificate{s.certificate},
		ClientAuth:             auth,
		ClientCAs:              s.roots,
		SessionTicketsDisabled: true,
		VerifyConnection:       admit,
	}
}

// admitNode accepts only nodes of this cluster.
func (c *Credentials) admitNode(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("the caller presented no certificate")
	}
	identity, err := c.peerIdentity(state)
	if err != nil {
		return err
	}
	if identity.Role != RoleNode {
		return fmt.Errorf("%s is not a node", identity.uri())
	}
	return nil
}

// admitCaller accepts clients that present either no certificate, or one of this cluster.
func (c *Credentials) admitCaller(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return nil
	}
	_, err := c.peerIdentity(state)
	return err
}

// peerIdentity returns the identity in the peer's certificate, which must belong to this cluster.
func (c *Credentials) peerIdentity(state tls.ConnectionState) (Identity, error) {
	identity, err := IdentityOf(state.PeerCertificates[0])
	if err != nil {
		return Identity{}, err
	}
	if identity.Cluster != c.Cluster {
		return Identity{}, fmt.Errorf("%s does not belong to cluster %s", identity.uri(), c.Cluster)
	}
	return identity, nil
}

// RaftClientTLS returns the configuration for dialling a node with ProtocolRaft. The handshake succeeds only
// with the node nodeID, at whatever address, or with any node of the cluster if nodeID is empty. Call it for
// each new connection, because the result does not reflect a later Renew.
func (c *Credentials) RaftClientTLS(nodeID string) *tls.Config {
	return c.clientConfig(ProtocolRaft, nodeID)
}

// PeerClientTLS is like RaftClientTLS, but for ProtocolGRPC.
func (c *Credentials) PeerClientTLS(nodeID string) *tls.Config {
	return c.clientConfig(ProtocolGRPC, nodeID)
}

func (c *Credentials) clientConfig(protocol, nodeID string) *tls.Config {
	current := c.current.Load()
	name := ServerName(c.Cluster)
	if nodeID != "" {
		name = nodeServerName(c.Cluster, nodeID)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: []string{protocol},
		ServerName: name,
		RootCAs:    current.roots,
		// Unlike Certificates, this callback presents the certificate even to a server that trusts a different
		// CA. That server then rejects the connection, instead of treating this node as anonymous.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &current.certificate, nil
		},
		// A server without ALPN support would complete the handshake without selecting a protocol.
		VerifyConnection: func(state tls.ConnectionState) error {
			if state.NegotiatedProtocol != protocol {
				return fmt.Errorf("the server uses protocol %q, not %q", state.NegotiatedProtocol, protocol)
			}
			return nil
		},
	}
}

// IsLoopback reports whether a host is localhost or a loopback address, for which TLS is optional.
func IsLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
