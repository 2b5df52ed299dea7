package cluster

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
	"acquired/server/transport/pki"
)

// OperatorContextFile is the file in a cluster directory that holds the first operator's context: the nodes' addresses
// and a client certificate.
const OperatorContextFile = "operator.context"

// universeFile is the file in a cluster directory that holds the starter access tree.
const universeFile = "universe.yaml"

// clusterPlan describes the cluster that `cluster init` or `agent --dev` is to create.
type clusterPlan struct {
	nodes int
	// hosts has either one host for all nodes, or one host for each node.
	hosts    []string
	basePort int
	log      logConfig
	// names are in the certificates of all nodes.
	names []string
}

func (p clusterPlan) validate() error {
	if p.nodes < 1 || p.nodes > maxInitialNodes {
		return cli.Usage("--nodes must be from 1 to %[2]d, not %[1]d", p.nodes, maxInitialNodes)
	}
	if err := checkNames(p.names); err != nil {
		return err
	}
	if len(p.hosts) == 1 {
		return checkBasePort(p.basePort, p.nodes)
	}
	if len(p.hosts) != p.nodes {
		return cli.Usage("--host lists %d hosts for %d nodes: give one host per node, or one for all", len(p.hosts), p.nodes)
	}
	return checkBasePort(p.basePort, 1)
}

// initialNodeID returns the id that init gives node i, from 0.
func initialNodeID(i int) string { return fmt.Sprintf("node%d", i+1) }

// addresses returns the addresses of node i, counted from 0. Nodes on separate hosts all use the same ports.
func (p clusterPlan) addresses(i int) nodeAddresses {
	id := initialNodeID(i)
	if len(p.hosts) == 1 {
		return addressesOf(id, p.hosts[0], p.basePort+PortStep*i)
	}
	return addressesOf(id, p.hosts[i], p.basePort)
}

// write creates the cluster directory, either completely or not at all, and returns the new cluster's id.
func (p clusterPlan) write(folder string) (cluster string, err error) {
	if err := p.validate(); err != nil {
		return "", err
	}
	cluster, err = newClusterID()
	if err != nil {
		return "", err
	}
	authority, err := pki.NewAuthority(cluster, time.Now())
	if err != nil {
		return "", err
	}
	keys, err := newClusterKeys()
	if err != nil {
		return "", err
	}
	return cluster, cli.MakeFolder(folder, func(folder string) error { return p.fill(folder, authority, keys) })
}

// create implements init without --if-not-exists. It fails if the directory is not empty.
func (p clusterPlan) create(folder string) (cluster string, changed bool, err error) {
	cluster, err = p.write(folder)
	if errors.Is(err, fault.Exists) {
		return "", false, notEmptyError(folder)
	}
	return cluster, true, err
}

// sharedFilesFolder is created beside the node directories if all nodes are on one host, and is their default
// files.folder. It is not written to agent.yaml, because scripts append that key, and a key cannot appear twice.
const sharedFilesFolder = "shared-files"

// sharesOneHost reports whether several nodes all run on one host. A single node does not count, because it keeps its
// files in its data directory.
func (p clusterPlan) sharesOneHost() bool {
	return p.nodes > 1 && !slices.ContainsFunc(p.hosts, func(host string) bool { return host != p.hosts[0] })
}

// fill writes the CA, the node directories, the operator's context and the starter access tree into folder.
func (p clusterPlan) fill(folder string, authority *pki.Authority, keys clusterKeys) error {
	var nodes []nodeAddresses
	var ids, listens, gossips []string
	for i := range p.nodes {
		node := p.addresses(i)
		nodes = append(nodes, node)
		ids = append(ids, node.id)
		listens = append(listens, node.listen)
		gossips = append(gossips, node.gossip)
	}
	if err := writeAuthority(filepath.Join(folder, "ca"), authority); err != nil {
		return err
	}
	if len(p.names) > 0 {
		if err := cli.WriteSecret(filepath.Join(folder, namesFile), encodeNames(p.names)); err != nil {
			return err
		}
	}
	if p.sharesOneHost() {
		if err := os.Mkdir(filepath.Join(folder, sharedFilesFolder), 0o700); err != nil {
			return err
		}
	}
	for _, node := range nodes {
		config := standardConfig(authority.Cluster(), node, membership{gossip: gossips, initial: ids}, p.log)
		shared := []namedFile{{config.Gossip.Key, keys.gossip}, {config.SealingKey, keys.sealing}}
		if err := writeNode(filepath.Join(folder, node.id), config, authority, p.names, shared); err != nil {
			return err
		}
	}
	operator, err := operatorContext(authority, "operator", listens)
	if err != nil {
		return err
	}
	content, err := operator.Encode()
	if err != nil {
		return err
	}
	if err := cli.WriteSecret(filepath.Join(folder, OperatorContextFile), content); err != nil {
		return err
	}
	return cli.WriteSecret(filepath.Join(folder, universeFile), accessfile.StarterYAML)
}

// InitLocal creates the directory of a cluster that runs on loopback and logs only warnings and errors. It returns the
// path of each node's agent.yaml.
func InitLocal(folder string, nodes, basePort int) (configs []string, err error) {
	plan := clusterPlan{nodes: nodes, hosts: []string{"127.0.0.1"}, basePort: basePort, log: logConfig{Level: "warn", Format: "text"}}
	if _, err := plan.write(folder); err != nil {
		return nil, err
	}
	for i := range nodes {
		configs = append(configs, filepath.Join(folder, plan.addresses(i).id, "agent.yaml"))
	}
	return configs, nil
}

// initResult is the output of `cluster init`.
type initResult struct {
	Cluster string `json:"cluster"`
	Folder  string `json:"folder"`
	// Context is the file of the operator's context.
	Context string `json:"context"`
	// Universe is the file with the starter access tree. init does not load it into the cluster.
	Universe string        `json:"universe"`
	Nodes    []initialNode `json:"nodes"`
	// Changed is false if an earlier run had done everything.
	Changed bool `json:"changed" csv:"-"`
}

type initialNode struct {
	ID     string `json:"id"`
	Config string `json:"config"`
	// Address is the host:port of the node.
	Address string `json:"address"`
	// console is the URL of its console, on its own machine.
	console string
}

// machineComment returns a shell comment that says on which machine to start the node, or "" for a local node.
func (n initialNode) machineComment() string {
	host, _, _ := net.SplitHostPort(n.Address)
	if pki.IsLoopback(host) {
		return ""
	}
	return fmt.Sprintf("  # at %s, with a copy of %s", host, filepath.Dir(n.Config))
}

func (m initResult) Table(w io.Writer) {
	if !m.Changed {
		fmt.Fprintf(w, "Cluster %s already exists in %s; nothing changed\n", m.Cluster, m.Folder)
		return
	}
	fmt.Fprintf(w, "Created cluster %s in %s. Keep %s safe: anyone who has it can create operators.\n",
		m.Cluster, m.Folder, filepath.Join(m.Folder, "ca", "ca.key"))
	fmt.Fprintf(w, "\nStart the nodes, each in a terminal or on its own machine:\n\n")
	for _, node := range m.Nodes {
		fmt.Fprintf(w, "  acquired agent --config %s%s\n", node.Config, node.machineComment())
	}
	fmt.Fprintf(w, "\nThen:\n\n")
	fmt.Fprintf(w, "  export ACQUIRED_CONTEXT=%s\n", m.Context)
	fmt.Fprintf(w, "  acquired cluster status\n")
	fmt.Fprintf(w, "  acquired acl load %s\n", m.Universe)
	fmt.Fprintf(w, "\nTo use the console, give the first administrator a password:\n\n")
	fmt.Fprintf(w, "  acquired identity password set /user/admin\n")
	fmt.Fprintf(w, "\nThen open %s on the machine of %s, and log in as admin.\n", m.Nodes[0].console, m.Nodes[0].ID)
}

func initCommand(g *cli.Globals) *cobra.Command {
	var hosts string
	var ifNotExists bool
	plan := clusterPlan{nodes: 3, basePort: defaultBasePort, log: logConfig{Level: "info", Format: "text"}}
	cmd := &cobra.Command{
		Use:         "init DIR",
		Short:       "Create the certificates, keys and configurations of a new cluster",
		Annotations: help.Everyday(),
		Long: `init creates these files in DIR, which must be new or empty:

  ca/                 the cluster's certificate authority
  node1/ node2/ ...   each node's keys and its configuration, agent.yaml
  operator.context    a context for an operator, who has every permission
  universe.yaml       a starter access tree, for acl load

It works offline. A node serves gRPC and Raft on the base port, and gossip, HTTP, SSH logins and HTTPS
on the next four ports. The last two listen on loopback only. Nodes that share a host are 10 ports
apart. If all do, they also share DIR/shared-files for folder stores.`,
		Example: "  acquired cluster init DIR --host 10.0.0.1,10.0.0.2,10.0.0.3",
		Args:    cli.Arguments(1, 1, "DIR"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var err error
			if plan.hosts, err = parseHosts(hosts); err != nil {
				return err
			}
			if len(plan.hosts) > 1 && !cmd.Flags().Changed("nodes") {
				plan.nodes = len(plan.hosts)
			}
			create := plan.create
			if ifNotExists {
				create = plan.ensure
			}
			cluster, changed, err := create(args[0])
			if err != nil {
				return err
			}
			result := initResult{
				Cluster: cluster, Folder: args[0], Universe: filepath.Join(args[0], universeFile), Nodes: make([]initialNode, plan.nodes),
				Changed: changed,
			}
			if result.Context, err = filepath.Abs(filepath.Join(args[0], OperatorContextFile)); err != nil {
				return err
			}
			for i := range result.Nodes {
				node := plan.addresses(i)
				result.Nodes[i] = initialNode{
					ID:      node.id,
					Config:  filepath.Join(args[0], node.id, "agent.yaml"),
					Address: node.listen,
					console: httpsConfig{Listen: node.https, LocalConsole: true}.localConsole(),
				}
			}
			return g.Output.Show(cmd.OutOrStdout(), result)
		},
	}
	cmd.Flags().IntVar(&plan.nodes, "nodes", plan.nodes, "number of nodes, 1 to 9; with several hosts in --host, one for each")
	cmd.Flags().IntVar(&plan.basePort, "base-port", plan.basePort, "first port of the first node")
	cmd.Flags().StringVar(&hosts, "host", "127.0.0.1", "host names or addresses of the nodes: one for each, as in a,b,c, or one for all")
	cmd.Flags().StringSliceVar(&plan.names, "name", nil, "DNS names or addresses for the certificates of all nodes, such as a load balancer's")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if DIR already has a cluster with these nodes and addresses")
	return cmd
}
