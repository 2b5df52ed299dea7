package pki

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// The protocols on the one TLS listener of a node, as ALPN calls them.
const (
	// ProtocolRaft is the log replication, between nodes only.
	ProtocolRaft = "acquired-raft/1"
	// ProtocolGRPC is the API, for everyone, and the calls between nodes.
	ProtocolGRPC = "h2"
)

// ServerTLS gives the configuration of a listener that serves both protocols.
// A caller that offers ProtocolRaft must present the certificate of a node of
// this cluster. A caller that offers ProtocolGRPC may present a certificate,
// which then must be of this cluster; without one it is anonymous until it
// authenticates otherwise; see also ProtocolRenewed. Every other caller is refused. Each handshake uses the
// credentials as Renew left them. After the handshake
// ConnectionState().NegotiatedProtocol says which of the two it is, and
// IdentityOf the first of PeerCertificates, if any, says who.
func (c *Credentials) ServerTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			switch {
			case slices.Contains(hello.SupportedProtos, ProtocolRaft):
				return c.proof.Load().raft, nil
			case slices.Contains(hello.SupportedProtos, ProtocolGRPC) && slices.Contains(hello.SupportedProtos, ProtocolRenewed):
				return c.proof.Load().renewed, nil
			case slices.Contains(hello.SupportedProtos, ProtocolGRPC):
				return c.proof.Load().grpc, nil
			}
			return nil, fmt.Errorf("caller offers neither of the protocols %q and %q", ProtocolRaft, ProtocolGRPC)
		},
	}
}

// httpProtocols are those of programs and browsers.
var httpProtocols = []string{"h2", "http/1.1"}

// publicCiphers are for TLS 1.2, which the WebDAV client of Windows needs. All have forward secrecy and AEAD.
var publicCiphers = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// HTTPSServerTLS gives the configuration of a listener for programs and browsers. Who asks for
// a name of the nodes sees the certificate of this node, and may present one of the cluster.
// Everybody else sees the other certificate, or that of the node while there is none, and is asked
// for none: a browser would ask its user. Only they may use TLS 1.2.
func (c *Credentials) HTTPSServerTLS(other func() *tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			now := c.proof.Load()
			if hello.ServerName == ServerName(c.Cluster) || hello.ServerName == nodeServerName(c.Cluster, c.Node) {
				return now.https, nil
			}
			shown := &now.certificate
			if certificate := other(); certificate != nil {
				shown = certificate
			}
			return &tls.Config{
				MinVersion: tls.VersionTLS12, CipherSuites: publicCiphers, NextProtos: httpProtocols,
				Certificates: []tls.Certificate{*shown}, SessionTicketsDisabled: true,
			}, nil
		},
	}
}

// serve is the server side of one protocol. It gives no session tickets: a
// ticket earned on one protocol would also be taken on the other.
func (p *proof) serve(protocol string, auth tls.ClientAuthType, admit func(tls.ConnectionState) error) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{protocol},
		Certificates:           []tls.Certificate{p.certificate},
		ClientAuth:             auth,
		ClientCAs:              p.roots,
		SessionTicketsDisabled: true,
		VerifyConnection:       admit,
	}
}

// admitNode refuses all but nodes of this cluster.
func (c *Credentials) admitNode(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("caller presents no certificate")
	}
	identity, err := c.identityOf(state)
	if err != nil {
		return err
	}
	if identity.Role != RoleNode {
		return fmt.Errorf("%s is not a node", identity.uri())
	}
	return nil
}

// admitMember refuses certificates that are not of this cluster.
func (c *Credentials) admitMember(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return nil
	}
	_, err := c.identityOf(state)
	return err
}

func (c *Credentials) identityOf(state tls.ConnectionState) (Identity, error) {
	identity, err := IdentityOf(state.PeerCertificates[0])
	if err != nil {
		return Identity{}, err
	}
	if identity.Cluster != c.Cluster {
		return Identity{}, fmt.Errorf("%s is not of the cluster %s", identity.uri(), c.Cluster)
	}
	return identity, nil
}

// RaftClientTLS gives the configuration with which to call a node over
// ProtocolRaft. The handshake fails unless the node nodeID answers, whatever
// the address; an empty nodeID is any node of the cluster. It is for connections
// that are made now: later ones may need the credentials as Renew left them.
func (c *Credentials) RaftClientTLS(nodeID string) *tls.Config { return c.call(ProtocolRaft, nodeID) }

// PeerClientTLS is RaftClientTLS for ProtocolGRPC.
func (c *Credentials) PeerClientTLS(nodeID string) *tls.Config { return c.call(ProtocolGRPC, nodeID) }

func (c *Credentials) call(protocol, nodeID string) *tls.Config {
	now := c.proof.Load()
	name := ServerName(c.Cluster)
	if nodeID != "" {
		name = nodeServerName(c.Cluster, nodeID)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: []string{protocol},
		ServerName: name,
		RootCAs:    now.roots,
		// Unlike Certificates this presents the certificate to every server, also
		// to one that asks for those of another authority. Such a server refuses
		// it, where otherwise it would take the node for an anonymous caller.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &now.certificate, nil
		},
		// A server that knows no ALPN answers without choosing a protocol.
		VerifyConnection: func(state tls.ConnectionState) error {
			if state.NegotiatedProtocol != protocol {
				return fmt.Errorf("server speaks the protocol %q, not %q", state.NegotiatedProtocol, protocol)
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
