package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A joiner is one run of join --files. Its steps are idempotent, so a repeat finishes an interrupted run.
type joiner struct {
	joinFlags
	folder *clusterFolder
	// notes receives warnings and other messages for standard error.
	notes io.Writer
	// address is the node's host:port.
	address string
	// repeats is set if an earlier run created the node's files.
	repeats bool
	// pickedPorts is set if the usual ports belong to another node on the host.
	pickedPorts bool
	// members and removed are empty if the cluster did not answer. removed omits the joining node.
	members    []profile
	removed    []string
	wasRemoved bool

	result joinedNode
}

// joinFiles creates the node's files and, if the cluster answers, readmits a removed node.
func joinFiles(g *cli.Globals, cmd *cobra.Command, flags joinFlags) error {
	unlock, err := lockFolder(flags.files)
	if err != nil {
		return err
	}
	defer unlock()
	j := &joiner{joinFlags: flags, notes: cmd.ErrOrStderr(), result: joinedNode{ID: flags.id}}
	if err := j.readFolder(); err != nil {
		return err
	}
	if err := j.chooseAddress(); err != nil {
		return err
	}
	c, err := reachCluster(g, cmd.Context(), j.files, j.folder.Authority.Cluster())
	if err != nil {
		return err
	}
	if c != nil {
		defer c.Close()
		if err := j.askCluster(cmd.Context(), c); err != nil {
			return err
		}
	}
	if err := j.createNode(); err != nil {
		return err
	}
	j.updateContext()
	j.updateInitialNodes()
	if c == nil {
		fmt.Fprintf(j.notes, "the cluster did not answer: if %s was removed before, run acquired cluster join %s when it does\n", j.id, j.id)
	}
	if j.wasRemoved {
		if _, err := c.Cluster.Admit(cmd.Context(), &pb.AdmitRequest{Id: j.id}); err != nil {
			return cli.WithHint(err, "the files were created; admit the node with acquired cluster join %s", j.id)
		}
		j.result.Admitted = true
	}
	return g.Output.Show(cmd.OutOrStdout(), j.result)
}

func (j *joiner) warn(format string, args ...any) {
	fmt.Fprintln(j.notes, "warning:", fmt.Sprintf(format, args...))
}

func (j *joiner) readFolder() (err error) {
	if j.ifNotExists {
		if j.result.Changed, err = resumeFolder(filepath.Join(j.files, j.id), "agent.yaml"); err != nil {
			return err
		}
	}
	j.folder, err = ReadClusterFolder(j.files)
	return err
}

// chooseAddress sets the node's address. Without --base-port, it uses the next free ports on the host, or the first
// node's ports if the host has no node yet.
func (j *joiner) chooseAddress() (err error) {
	if j.host, err = parseHost(j.host); err != nil {
		return err
	}
	if err := checkReach(append(j.folder.hosts, j.host)); err != nil {
		return err
	}
	existing, found := j.folder.node(j.id)
	if found && j.ifNotExists {
		j.repeats = true
		j.address = existing.advertisedAddress()
		return j.checkRepeat(existing)
	}
	if j.basePort == 0 {
		j.basePort = cmp.Or(j.folder.nextPorts[j.host], j.folder.basePort)
		j.pickedPorts = j.basePort != j.folder.basePort
	}
	j.address = net.JoinHostPort(j.host, strconv.Itoa(j.basePort))
	return checkBasePort(j.basePort, 1)
}

// checkRepeat refuses flags that do not describe the existing node.
func (j *joiner) checkRepeat(existing AgentConfig) error {
	if existing.Standby != j.standby {
		return fault.Exists.New("node %s already exists with standby: %t, which does not match --standby=%t", j.id, existing.Standby, j.standby)
	}
	_, port, _ := net.SplitHostPort(j.address)
	if j.basePort != 0 {
		port = strconv.Itoa(j.basePort)
	}
	return existing.checkIsAt(net.JoinHostPort(j.host, port))
}

// askCluster fetches the members and their settings. It refuses to create new files for a node that is already a
// member, because they would compete with the files that the member is running with.
func (j *joiner) askCluster(ctx context.Context, c *client.Client) error {
	members, err := c.Cluster.Members(ctx, &pb.MembersRequest{})
	if err != nil {
		return err
	}
	isMember := slices.ContainsFunc(members.Nodes, func(n *pb.NodeStatus) bool { return n.Id == j.id && n.Suffrage != "none" })
	j.result.isMember = isMember
	_, hasFiles := j.folder.node(j.id)
	j.wasRemoved = slices.Contains(members.Removed, j.id)
	j.removed = slices.DeleteFunc(members.Removed, func(id string) bool { return id == j.id })
	switch {
	case j.wasRemoved && j.ifNotExists:
		return cli.WithHint(fault.Conflict.New("node %s was removed from the cluster, and --if-not-exists never readmits a node", j.id),
			"if you still trust its key, readmit it with acquired cluster join %s", j.id)
	case isMember && !hasFiles:
		return cli.WithHint(fault.Exists.New("node %s is already a member of the cluster", j.id),
			"choose another name, or copy the node's files from its machine to %s", filepath.Join(j.files, j.id))
	case isMember && !j.repeats:
		return cli.WithHint(fault.Exists.New("node %s is already a member of the cluster", j.id), repeatHint)
	}
	j.members, err = askMembers(ctx, c)
	return err
}

func (j *joiner) createNode() (err error) {
	if j.repeats {
		j.result.Config = j.configOf(j.id)
		return nil
	}
	addresses := addressesOf(j.id, j.host, j.basePort)
	j.result, err = j.folder.addNode(filepath.Join(j.files, j.id), addresses, j.standby, j.members)
	if err != nil {
		return err
	}
	j.result.Changed = true
	if j.pickedPorts {
		fmt.Fprintf(j.notes, "%s gets ports %d to %d, because %s already has a node on %s; --base-port overrides that\n",
			j.id, j.basePort, j.basePort+4, j.files, j.host)
	}
	for _, warning := range j.result.warnings {
		j.warn("%s", warning)
	}
	return j.folder.addConfig(j.result.Config)
}

// configOf returns the path of a node's agent.yaml as the user would write it.
func (j *joiner) configOf(id string) string { return filepath.Join(j.files, id, "agent.yaml") }

func (j *joiner) updateContext() {
	operator := filepath.Join(j.files, OperatorContextFile)
	added, err := addToContext(operator, j.folder.Authority.Cluster(), j.address)
	if err != nil {
		j.warn("cannot add %s to the addresses in %s: %v", j.address, operator, err)
	}
	if added {
		j.result.context = operator
		j.result.Changed = true
	}
}

// updateInitialNodes adds the new voter to initial_nodes and gossip.join in the voters' agent.yaml files.
func (j *joiner) updateInitialNodes() {
	if j.standby {
		return
	}
	// The directory may also contain the nodes of a lost site, so only a running cluster can say who the voters are.
	if len(j.members) == 0 {
		if slices.ContainsFunc(j.folder.Nodes, func(c AgentConfig) bool { return len(c.InitialNodes) == 1 }) {
			j.warn("initial_nodes was not updated: repeat this command with --if-not-exists once the cluster is running")
		}
		return
	}
	changed, err := j.folder.completeInitialNodes(j.id, j.members, j.removed)
	if err != nil {
		j.warn("add all voters to initial_nodes and gossip.join in each voter's agent.yaml by hand: %v", err)
	}
	for _, id := range changed {
		j.result.Changed = true
		isNew := id == j.id && !j.repeats
		if !isNew && !slices.Contains(j.removed, id) {
			j.result.Updated = append(j.result.Updated, j.configOf(id))
		}
	}
}
