package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// reachTimeout is how long join tries to reach the cluster, which may legitimately be down.
const reachTimeout = 3 * time.Second

// joinFlags say which node joins and where its files go.
type joinFlags struct {
	id string
	// files is the cluster directory that `cluster init` created. If it is empty, join only readmits the node.
	files    string
	host     string
	basePort int
	standby  bool
	// ifNotExists accepts the files of an earlier run, and forbids readmission.
	ifNotExists bool
}

// joinedNode is the output of `cluster join`.
type joinedNode struct {
	ID string `json:"id"`
	// Config is the path of the node's agent.yaml. It is empty without --files.
	Config string `json:"config"`
	// Admitted is set if the node had been removed, and is now allowed to rejoin.
	Admitted bool `json:"admitted"`
	// Changed is false if an earlier run with --files had done everything.
	Changed bool `json:"changed" csv:"-"`
	// Updated are the existing agent.yaml files of voters whose initial_nodes or gossip.join changed.
	Updated []string `json:"updated,omitempty" csv:"-"`

	// copied lists the keys of the settings that were copied from the cluster.
	copied   []string
	warnings []string
	// context is the operator's context file, if the node's address was added to it.
	context string
	// isMember is set if the node has joined already.
	isMember bool
}

func (j joinedNode) Table(w io.Writer) {
	if !j.Changed {
		fmt.Fprintf(w, "%s already exists; nothing changed\n", j.Config)
		return
	}
	if j.Admitted {
		fmt.Fprintf(w, "Readmitted %s\n", j.ID)
	}
	if len(j.copied) > 0 {
		fmt.Fprintf(w, "Copied the cluster's settings: %s\n", strings.Join(j.copied, ", "))
	}
	if j.context != "" {
		fmt.Fprintf(w, "Added the address of %s to %s\n", j.ID, j.context)
	}
	if len(j.Updated) > 0 {
		fmt.Fprintf(w, "Updated initial_nodes and gossip.join. Copy each file, or those settings, to its node's machine; no restart is required:\n\n  %s\n\n", strings.Join(j.Updated, "\n  "))
	}
	if j.isMember {
		fmt.Fprintf(w, "%s is already a member\n", j.ID)
	} else if j.Config != "" {
		fmt.Fprintf(w, "Start the node, and it joins automatically:\n\n  acquired agent --config %s\n", j.Config)
	}
}

func joinCommand(g *cli.Globals) *cobra.Command {
	var flags joinFlags
	cmd := &cobra.Command{
		Use:         "join ID",
		Short:       "Add a node, or readmit a removed one",
		Annotations: help.Everyday(),
		Long: `join creates a new node's certificate, keys and configuration in DIR, the directory from cluster init.
If the node was removed earlier and the cluster is reachable, join also readmits it. Without --files,
it only readmits the node.

The new node gets the settings of the running members, and the key files in DIR that they use. join warns
of anything that it cannot copy or check. It also adds the node's address to DIR/operator.context,
completes initial_nodes and gossip.join in DIR, and lists the files to copy to the other machines.

With --standby, the node keeps a copy of the state and serves reads, but never votes or leads. Put it
at another site, and you can rebuild the cluster from it when all other nodes are lost.`,
		Example: "  acquired cluster join node4 --files DIR\n  acquired cluster join remote --standby --host 10.1.0.1 --files DIR",
		Args:    cli.Arguments(1, 1, "ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			flags.id = args[0]
			if err := pki.ValidateName("node id", flags.id); err != nil {
				return &cli.UsageError{Err: err}
			}
			if flags.files == "" && (cmd.Flags().Changed("host") || cmd.Flags().Changed("base-port")) {
				return cli.Usage("--host and --base-port require --files")
			}
			if flags.files == "" && flags.standby {
				return cli.Usage("--standby requires --files; a readmitted node is a standby if its agent.yaml says so")
			}
			if flags.files == "" && flags.ifNotExists {
				return cli.Usage("--if-not-exists requires --files")
			}
			if flags.files == "" {
				return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
					_, err := c.Cluster.Admit(ctx, &pb.AdmitRequest{Id: flags.id})
					return joinedNode{ID: flags.id, Admitted: true, Changed: true}, err
				})
			}
			return joinFiles(g, cmd, flags)
		},
	}
	cmd.Flags().StringVar(&flags.files, "files", "", "the directory that cluster init created")
	cmd.Flags().StringVar(&flags.host, "host", "127.0.0.1", "host name or address on which the node listens and is reached")
	cmd.Flags().IntVar(&flags.basePort, "base-port", 0, "first port of the node (default: ten above the last node on that host)")
	cmd.Flags().BoolVar(&flags.standby, "standby", false, "add a member that never votes, for another site")
	cmd.Flags().BoolVar(&flags.ifNotExists, "if-not-exists", false, "succeed if DIR already has this node at this address, and never readmit it")
	return cmd
}

// reachCluster connects to the cluster. It returns a nil client and no error if no node responds, or if there is no
// context for this cluster, because join can create the node's files offline.
func reachCluster(g *cli.Globals, ctx context.Context, folder, cluster string) (*client.Client, error) {
	file, err := contextFor(g, folder, cluster)
	if err != nil || file == nil {
		return nil, err
	}
	if !g.Flags.Changed("timeout") {
		limited, cancel := context.WithTimeout(ctx, reachTimeout)
		defer cancel()
		ctx = limited
	}
	c, err := g.Dial(ctx, *file)
	if errors.Is(err, fault.Unavailable) {
		return nil, nil
	}
	return c, err
}

// contextFor chooses the context (addresses and credential) with which to reach the cluster: the one named by
// --context, or else the operator's context in folder, or else the user's current context. It returns nil if the
// current context is missing or belongs to another cluster.
func contextFor(g *cli.Globals, folder, cluster string) (*cli.ContextFile, error) {
	operatorPath := filepath.Join(folder, OperatorContextFile)
	if g.Context == "" && cli.FileExists(operatorPath) {
		file, err := cli.ReadContextFile(operatorPath)
		return &file, err
	}
	file, err := g.LoadContext()
	switch {
	case g.Context != "" && err != nil:
		return nil, err
	case g.Context != "" && file.Cluster != cluster:
		return nil, cli.Usage("the context is for cluster %s, but %s is for cluster %s", file.Cluster, folder, cluster)
	case err != nil, file.Cluster != cluster:
		return nil, nil
	}
	return &file, nil
}
