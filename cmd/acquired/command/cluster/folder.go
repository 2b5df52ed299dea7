package cluster

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// diskKeysFolder is the subdirectory in which the manual tells operators to keep the nodes' disk keys.
const diskKeysFolder = "disk-keys"

// clusterFolder is the cluster directory that `cluster init` created: the CA, and a subdirectory with an agent.yaml for
// each node.
type clusterFolder struct {
	Authority *pki.Authority
	Nodes     []AgentConfig
	// names are in the certificates of all nodes.
	names []string
	// gossip has the gossip address of each of the Nodes.
	gossip []string
	// hosts has the host of each of the Nodes. basePort is the first port of the first node, and nextPorts is the first
	// free base port on each host.
	hosts     []string
	basePort  int
	nextPorts map[string]int
	// hasDiskKeys is set if diskKeysFolder has any file.
	hasDiskKeys bool
}

// ReadClusterFolder reads the CA and the nodes' configurations from a cluster directory.
func ReadClusterFolder(folder string) (*clusterFolder, error) {
	certificate, err := cli.ReadInput(nil, filepath.Join(folder, "ca", "ca.crt"))
	if err != nil {
		return nil, err
	}
	key, err := cli.ReadSecret(filepath.Join(folder, "ca", "ca.key"))
	if err != nil {
		return nil, err
	}
	f := &clusterFolder{nextPorts: make(map[string]int)}
	if f.Authority, err = pki.LoadAuthority(certificate, key); err != nil {
		return nil, cli.Usage("%s: %w", filepath.Join(folder, "ca"), err)
	}
	if f.names, err = readNames(folder); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	for _, entry := range entries {
		path := filepath.Join(folder, entry.Name(), "agent.yaml")
		if strings.HasPrefix(entry.Name(), ".") || !cli.FileExists(path) {
			continue
		}
		if err := f.addConfig(path); err != nil {
			return nil, err
		}
	}
	if len(f.gossip) == 0 {
		return nil, cli.Usage("%s contains no node directory with an agent.yaml", folder)
	}
	diskKeys, err := os.ReadDir(filepath.Join(folder, diskKeysFolder))
	f.hasDiskKeys = len(diskKeys) > 0 || errors.Is(err, fs.ErrPermission)
	return f, nil
}

// addConfig reads one node's agent.yaml, and records the node and its addresses in f.
func (f *clusterFolder) addConfig(path string) error {
	c, err := readAgentConfig(path, nil)
	if err != nil {
		return err
	}
	if c.Cluster != f.Authority.Cluster() {
		return cli.Usage("%s belongs to cluster %s, but the certificate authority belongs to cluster %s", path, c.Cluster, f.Authority.Cluster())
	}
	host, port, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return cli.Usage("%s: listen: %w", path, err)
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		return cli.Usage("%s: listen: port %q is not a number", path, port)
	}
	if c.Advertise != "" {
		host, _, _ = net.SplitHostPort(c.Advertise)
	}
	_, gossipPort, err := net.SplitHostPort(c.Gossip.Listen)
	if err != nil {
		return cli.Usage("%s: gossip.listen: %w", path, err)
	}
	f.basePort = cmp.Or(f.basePort, number)
	f.hosts = append(f.hosts, host)
	f.nextPorts[host] = max(f.nextPorts[host], number+PortStep)
	f.Nodes = append(f.Nodes, c)
	f.gossip = append(f.gossip, net.JoinHostPort(host, gossipPort))
	return nil
}

// node returns the configuration of the node with the given id. It ignores copies of a node's directory.
func (f *clusterFolder) node(id string) (AgentConfig, bool) {
	for _, c := range f.Nodes {
		if c.Node == id && !c.isCopy() {
			return c, true
		}
	}
	return AgentConfig{}, false
}

// isCopy reports whether the configuration is in a directory that is not named after its node.
func (c AgentConfig) isCopy() bool { return filepath.Base(c.folder) != c.Node }

// addNode creates the directory of a joining node, and copies the members' settings and keys into it.
func (f *clusterFolder) addNode(folder string, addresses nodeAddresses, standby bool, members []profile) (joinedNode, error) {
	member := membership{gossip: append(slices.Clone(f.gossip), addresses.gossip), standby: standby}
	log := logConfig{Level: "info", Format: "text"}
	node := newNode{config: standardConfig(f.Authority.Cluster(), addresses, member, log), folder: f, members: members}
	copied, err := node.inherit()
	if err != nil {
		return joinedNode{}, err
	}
	if node.config.folder, err = filepath.Abs(folder); err != nil {
		return joinedNode{}, err
	}
	node.keepSharedFilesRelative()
	err = cli.MakeFolder(folder, func(folder string) error { return writeNode(folder, node.config, f.Authority, f.names, node.files) })
	if errors.Is(err, fault.Exists) {
		return joinedNode{}, notEmptyError(folder)
	}
	return joinedNode{ID: addresses.id, Config: filepath.Join(folder, "agent.yaml"), copied: copied, warnings: node.warnings}, err
}
