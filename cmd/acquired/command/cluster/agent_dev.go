package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/shared/accessfile"
)

// This file implements `agent --dev`, a single-node trial cluster. A context is a named file with a cluster's addresses
// and a credential, like a kubeconfig. The agent installs a temporary context while it runs, so that commands in
// another terminal work without any setup.

// devContext is the name of the context of agent --dev.
const devContext = "dev"

// devFlags are the flags of agent --dev.
type devFlags struct {
	basePort      int
	basePortGiven bool
	// data is the directory in which the cluster is kept. If it is empty, a temporary directory is used.
	data   string
	sample bool
}

// run runs a single-node cluster. While the cluster runs, its context is the current one, unless the user already has
// another current context.
func (d devFlags) run(cmd *cobra.Command) error {
	contexts, err := cli.OpenContexts()
	if err != nil {
		return err
	}
	// Make other commands wait for the context until contextReady is called.
	contextReady, err := contexts.Announce()
	if err != nil {
		return err
	}
	defer contextReady()
	folder := d.data
	if folder == "" {
		temporary, err := os.MkdirTemp("", "acquired-dev-*")
		if err != nil {
			return err
		}
		defer os.RemoveAll(temporary)
		folder = temporary
	}
	sampleNode, err := openSample(folder, d.sample)
	if err != nil {
		return err
	}
	config, err := d.config(folder)
	if err != nil {
		return err
	}
	operator, err := cli.ReadContextFile(filepath.Join(folder, OperatorContextFile))
	if err != nil {
		return err
	}
	config.dev = true
	demo := &example{key: rand.Text(), operator: operator}
	if config.HTTPS.Listen != "" && config.HTTPS.URL == "" {
		_, port, err := net.SplitHostPort(config.HTTPS.Listen)
		if err != nil {
			return err
		}
		config.HTTPS.URL, config.start = "http://localhost:"+port, demo.logIn
	}
	awaitService := func(ctx context.Context, node *server.Node) error {
		if err := node.Ready(ctx); err != nil {
			return err
		}
		return awaitUpgrade(ctx, operator, func(format uint32) {
			contextReady() // or the command below would wait for it
			fmt.Fprintf(cmd.ErrOrStderr(), "The data is at format %d, and must be upgraded first. In another terminal, run:\n  acquired --context %s cluster upgrade\n",
				format, shellescape.Quote(filepath.Join(folder, OperatorContextFile)))
		})
	}
	if sampleNode != nil {
		return sampleNode.run(cmd, config, operator, contexts, contextReady, awaitService)
	}
	dev := &temporaryContext{name: devContext}
	started := func(node *server.Node) error {
		if err := awaitService(cmd.Context(), node); err != nil {
			return err
		}
		if err := loadStarter(cmd.Context(), operator); err != nil {
			return err
		}
		if err := putLocalStore(cmd.Context(), operator); err != nil {
			return err
		}
		if err := dev.install(contexts, operator); err != nil {
			return err
		}
		contextReady()
		d.welcome(cmd.OutOrStdout(), config, dev.current, demo.key)
		return nil
	}
	err = config.run(cmd.Context(), cmd.ErrOrStderr(), started)
	return errors.Join(err, dev.remove())
}

// awaitUpgrade returns once the cluster has a format that this release serves. If it has to wait, it first calls explain.
func awaitUpgrade(ctx context.Context, operator cli.ContextFile, explain func(format uint32)) error {
	c, err := cli.DefaultGlobals().DialAs(ctx, operator, "")
	if err != nil {
		return err
	}
	defer c.Close()
	for attempt := 0; ; attempt++ {
		status, err := c.Cluster.Status(ctx, &pb.StatusRequest{})
		if err != nil || status.Format >= system.OldestServedFormat {
			return err
		}
		if attempt == 0 {
			explain(status.Format)
		}
		select {
		case <-time.After(healthyPollInterval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// loadStarter loads the starter access tree (default directories, roles and permissions), if the tree is empty.
func loadStarter(ctx context.Context, operator cli.ContextFile) error {
	c, err := cli.DefaultGlobals().DialAs(ctx, operator, "")
	if err != nil {
		return err
	}
	defer c.Close()
	existing, err := c.Acl.List(client.WithRead(ctx, client.Latest), &pb.ListRequest{Path: "/", Limit: 1})
	if err != nil || len(existing.Nodes) > 0 {
		return err
	}
	plan, err := accessfile.Starter().Plan(nil, accessfile.Add)
	if err != nil {
		return err
	}
	_, err = c.Acl.Change(ctx, &pb.ChangeRequest{Changes: plan.Changes})
	return err
}

// putLocalStore creates a store in the data directory if the cluster has none, so drives need no setup.
func putLocalStore(ctx context.Context, operator cli.ContextFile) error {
	c, err := cli.DefaultGlobals().DialAs(ctx, operator, "")
	if err != nil {
		return err
	}
	defer c.Close()
	existing, err := c.Bucket.Stores(client.WithRead(ctx, client.Latest), &pb.StoresRequest{})
	if err == nil && len(existing.Stores) == 0 {
		local := &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}
		_, err = c.Bucket.PutStore(ctx, &pb.PutStoreRequest{Store: local, TakeOver: true})
	}
	return err
}

// config returns the configuration of the node in folder. If the folder has no node, it creates a cluster there.
func (d devFlags) config(folder string) (AgentConfig, error) {
	path := filepath.Join(folder, "node1", "agent.yaml")
	if cli.FileExists(path) {
		return d.reuse(path)
	}
	if _, err := InitLocal(folder, 1, d.basePort); err != nil {
		return AgentConfig{}, err
	}
	return readAgentConfig(path, nil)
}

// reuse reads the configuration from an earlier run. It refuses a different --base-port, because the node's address is
// recorded in its Raft log.
func (d devFlags) reuse(path string) (AgentConfig, error) {
	c, err := readAgentConfig(path, nil)
	if err != nil {
		return c, err
	}
	beganAlone := c.lastSeed() == c.Gossip.Listen // cluster join may have extended initial_nodes since
	if len(c.InitialNodes) != 1 && !beganAlone {
		return c, cli.Usage("%s belongs to a cluster of %d nodes: run it with --config instead of --dev", path, len(c.InitialNodes))
	}
	if _, port, err := net.SplitHostPort(c.Listen); d.basePortGiven && (err != nil || port != strconv.Itoa(d.basePort)) {
		return c, cli.Usage("%s already sets the listen address %s: omit --base-port, or use another --data directory", path, c.Listen)
	}
	return c, nil
}

// temporaryContext is a context that exists only while the node runs.
type temporaryContext struct {
	name     string
	contexts cli.ContextStore
	content  []byte
	// current is set if install made this the user's current context.
	current bool
}

// install saves the context, and makes it current if no other context is. A context with the same name, left behind by
// an agent that was killed, is replaced.
func (t *temporaryContext) install(contexts cli.ContextStore, operator cli.ContextFile) error {
	current, err := contexts.Current()
	if err != nil {
		return err
	}
	if err := t.save(contexts, operator); err != nil {
		return err
	}
	if current != "" && current != t.name {
		return nil
	}
	t.current = true
	return contexts.SetCurrent(t.name)
}

// save writes the context.
func (t *temporaryContext) save(contexts cli.ContextStore, file cli.ContextFile) (err error) {
	if t.content, err = file.Encode(); err != nil {
		return err
	}
	t.contexts = contexts
	return contexts.Save(t.name, file)
}

// remove deletes the context, unless another agent has overwritten it since.
func (t *temporaryContext) remove() error {
	if t.content == nil {
		return nil
	}
	path := t.contexts.Path(t.name)
	if content, err := os.ReadFile(path); err != nil || !bytes.Equal(content, t.content) {
		return nil
	}
	if err := os.Remove(path); err != nil {
		return err
	}
	if current, err := t.contexts.Current(); err != nil || current != t.name {
		return err
	}
	return t.contexts.SetCurrent("")
}

// welcome prints the node's addresses and some commands to try.
func (d devFlags) welcome(w io.Writer, c AgentConfig, current bool, key string) {
	fmt.Fprintf(w, "acquired runs: %s of cluster %s at %s, health and metrics at http://%s\n", c.Node, c.Cluster, c.Listen, c.HTTP)
	if d.data == "" {
		fmt.Fprintf(w, "Everything is removed when it ends. To keep it, use --data DIR.\n")
		fmt.Fprintf(w, "To start with a centre that has a year of history, use --sample.\n")
	}
	if c.start != nil {
		fmt.Fprintf(w, "\nOpen an example in a browser:\n\n  %s/start/%s\n", c.HTTPS.URL, key)
	}
	fmt.Fprintf(w, "\nTry in another terminal:\n\n")
	if !current || os.Getenv("ACQUIRED_CONTEXT") != "" {
		fmt.Fprintf(w, "  export ACQUIRED_CONTEXT=%s\n", devContext)
	}
	fmt.Fprint(w, `  acquired cluster status
  acquired ledger create-asset USD --scale 2
  acquired account create /account/centre --asset USD
  acquired account create /account/physics/alice --asset USD --overdraft 100.00
  acquired ledger transfer /account/physics/alice /account/centre 12.50
  acquired ledger balance /account/physics/alice
  acquired acl ls -r
`)
}
