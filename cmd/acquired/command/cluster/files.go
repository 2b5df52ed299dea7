package cluster

import (
	"bytes"
	"crypto/rand"
	"encoding/base32"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"acquired/cmd/acquired/cli"
	"acquired/server/auth/seal"
	"acquired/server/transport/pki"
)

// This file generates the files of a node for `cluster init` and `cluster join`: its addresses, keys and agent.yaml.

const (
	// maxInitialNodes is already more than is advisable, because every write waits for a majority of the nodes.
	maxInitialNodes = 9
	defaultBasePort = 7400
	// PortStep is the distance between the base ports of nodes on one host. A node uses its base port for gRPC and
	// Raft, and the next four ports for gossip, HTTP, SSH and HTTPS.
	PortStep = 10

	gossipKeySize = 32
)

// nodeAddresses are where one node listens.
type nodeAddresses struct {
	id                               string
	listen, gossip, http, ssh, https string
}

func addressesOf(id, host string, port int) nodeAddresses {
	at := func(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
	// SSH and HTTPS listen on loopback. To allow logins from other machines, the operator must edit agent.yaml.
	loopback := "127.0.0.1"
	if pki.IsLoopback(host) {
		loopback = host
	}
	return nodeAddresses{
		id: id, listen: at(host, port), gossip: at(host, port+1), http: at(host, port+2),
		ssh: at(loopback, port+3), https: at(loopback, port+4),
	}
}

// checkBasePort checks that all five ports of each of the nodes on one host are valid port numbers.
func checkBasePort(port, nodes int) error {
	if highest := 65535 - 4 - PortStep*(nodes-1); port < 1 || port > highest {
		return cli.Usage("--base-port must be from 1 to %[2]d, not %[1]d", port, highest)
	}
	return nil
}

// clusterKeys are the secrets that all nodes of a cluster share.
type clusterKeys struct {
	// gossip and sealing are the contents of their files.
	gossip, sealing []byte
}

func newClusterKeys() (clusterKeys, error) {
	key := make([]byte, gossipKeySize)
	if _, err := rand.Read(key); err != nil {
		return clusterKeys{}, fmt.Errorf("cannot generate a gossip key: %w", err)
	}
	return clusterKeys{gossip: []byte(base64.StdEncoding.EncodeToString(key) + "\n"), sealing: seal.NewKEK().Encode()}, nil
}

// parseGossipKeys parses the content of gossip.key. The first line is the primary key. During a rotation, a second line
// has another key that is also accepted.
func parseGossipKeys(content []byte) (key, other []byte, err error) {
	lines := bytes.Fields(content)
	if len(lines) == 0 || len(lines) > 2 {
		return nil, nil, fmt.Errorf("the file contains %d gossip keys, but must contain one (or two during a rotation)", len(lines))
	}
	if key, err = parseGossipKey(lines[0]); err == nil && len(lines) == 2 {
		other, err = parseGossipKey(lines[1])
	}
	return key, other, err
}

func parseGossipKey(encoded []byte) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(string(encoded))
	if err != nil {
		return nil, fmt.Errorf("gossip key is not base64: %w", err)
	}
	if len(key) != gossipKeySize {
		return nil, fmt.Errorf("the gossip key must be %[2]d bytes long, not %[1]d", len(key), gossipKeySize)
	}
	return key, nil
}

// newClusterID returns 16 random characters from a-z and 2-7.
func newClusterID() (string, error) {
	random := make([]byte, 10)
	if _, err := rand.Read(random); err != nil {
		return "", fmt.Errorf("cannot generate a cluster id: %w", err)
	}
	return strings.ToLower(base32.StdEncoding.EncodeToString(random)), nil
}

// membership says how a node becomes a member.
type membership struct {
	// gossip lists the addresses at which the node looks for other nodes.
	gossip []string
	// initial lists the nodes that bootstrap the cluster. It is empty for a node that joins later.
	initial []string
	standby bool
}

// standardConfig returns the agent.yaml that a node starts from.
func standardConfig(cluster string, addresses nodeAddresses, member membership, log logConfig) AgentConfig {
	return AgentConfig{
		Node:         addresses.id,
		Cluster:      cluster,
		Data:         "data",
		Listen:       addresses.listen,
		HTTP:         addresses.http,
		Gossip:       gossipConfig{Listen: addresses.gossip, Join: member.gossip, Key: "gossip.key"},
		TLS:          tlsConfig{CA: "ca.crt", Certificate: "node.crt", Key: "node.key"},
		SSH:          addresses.ssh,
		HTTPS:        httpsConfig{Listen: addresses.https, LocalConsole: true},
		SealingKey:   "sealing.key",
		InitialNodes: member.initial,
		Standby:      member.standby,
		Log:          log,
	}
}

// writeNode creates the directory of one node, with a new certificate, the shared files and agent.yaml.
func writeNode(folder string, c AgentConfig, authority *pki.Authority, names []string, shared []namedFile) error {
	pair, err := authority.IssueNode(c.Node, time.Now(), c.certifiedHosts(names)...)
	if err != nil {
		return err
	}
	config, err := c.encodeForNewNode()
	if err != nil {
		return err
	}
	own := []namedFile{
		{"ca.crt", authority.CertificatePEM()},
		{"node.crt", pair.CertificatePEM},
		{"node.key", pair.KeyPEM},
		{"agent.yaml", config},
	}
	return writeFolder(folder, append(own, shared...))
}

func writeAuthority(folder string, authority *pki.Authority) error {
	return writeFolder(folder, []namedFile{
		{"ca.crt", authority.CertificatePEM()},
		{"ca.key", authority.KeyPEM()},
	})
}

type namedFile struct {
	name    string
	content []byte
}

// writeFolder creates a directory and its files. Only the owner can read them, including the certificates, because
// those reveal which nodes the cluster has.
func writeFolder(folder string, files []namedFile) error {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	for _, file := range files {
		if err := cli.WriteSecret(filepath.Join(folder, file.name), file.content); err != nil {
			return err
		}
	}
	return nil
}

// operatorContext issues an operator certificate, and returns a client configuration (context) that uses it.
func operatorContext(authority *pki.Authority, name string, addresses []string) (cli.ContextFile, error) {
	pair, err := authority.IssueOperator(name, time.Now())
	if err != nil {
		return cli.ContextFile{}, err
	}
	return cli.ContextFile{
		Cluster:     authority.Cluster(),
		Addresses:   addresses,
		CA:          string(authority.CertificatePEM()),
		Certificate: string(pair.CertificatePEM),
		Key:         string(pair.KeyPEM),
	}, nil
}
