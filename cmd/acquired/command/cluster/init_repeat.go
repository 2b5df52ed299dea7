package cluster

import (
	"errors"
	"path/filepath"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

// This file implements `cluster init --if-not-exists`, which succeeds if an earlier run created the same cluster. Nodes
// may have joined since, so the original nodes are recognized by the last address in their gossip.join: init ends every
// node's list with the last initial node, while join ends a new node's list with that new node.

// ensure creates the cluster directory, or checks that the existing one matches the plan.
func (p clusterPlan) ensure(folder string) (cluster string, changed bool, err error) {
	if err := p.validate(); err != nil {
		return "", false, err
	}
	if err := cli.MakeFolders(folder, 0o700); err != nil {
		return "", false, &cli.UsageError{Err: err}
	}
	unlock, err := lockFolder(folder)
	if err != nil {
		return "", false, err
	}
	defer unlock()
	resumed, err := resumeFolder(folder, "ca")
	if err != nil {
		return "", false, err
	}
	cluster, err = p.write(folder)
	if !errors.Is(err, fault.Exists) {
		return cluster, true, err
	}
	cluster, err = p.compare(folder)
	return cluster, resumed, err
}

// compare returns the id of the cluster in folder, or an error unless that cluster was created with the planned nodes.
// It does not need the CA's key, which may be kept offline.
func (p clusterPlan) compare(folder string) (cluster string, err error) {
	var first, previous AgentConfig
	for i := range p.nodes {
		planned := p.addresses(i)
		path := filepath.Join(folder, planned.id, "agent.yaml")
		if !cli.FileExists(path) {
			return "", p.missingNodeError(folder, i, previous)
		}
		c, err := readAgentConfig(path, nil)
		if err != nil {
			return "", err
		}
		if i == 0 {
			first = c
		}
		switch {
		case c.Cluster != first.Cluster:
			return "", fault.Exists.New("%s contains nodes of two different clusters, %s and %s", folder, first.Cluster, c.Cluster)
		case c.joinedAfter(first):
			return "", cli.WithHint(fault.Exists.New("%s was created with fewer than %d nodes: %s joined later", folder, p.nodes, c.Node), nodeCountHint)
		}
		if err := c.checkIsAt(planned.listen); err != nil {
			return "", err
		}
		previous = c
	}
	// If the node after the last planned one also came from init, the cluster began with more nodes.
	next, err := readAgentConfig(filepath.Join(folder, initialNodeID(p.nodes), "agent.yaml"), nil)
	if err == nil && len(next.InitialNodes) > 0 && !next.joinedAfter(first) {
		return "", cli.WithHint(fault.Exists.New("%s was created with more than %d nodes", folder, p.nodes), nodeCountHint)
	}
	return first.Cluster, checkHasNames(folder, p.names)
}

// nodeCountHint is the advice for a repeated init with a different number of nodes.
const nodeCountHint = "pass the --nodes and --host of the first run; to resize a cluster, use acquired cluster join and leave"

// missingNodeError explains why the folder lacks the planned node i. previous is the node before it.
func (p clusterPlan) missingNodeError(folder string, i int, previous AgentConfig) error {
	// If the previous node's list ends with its own address, it was the last initial node.
	if i > 0 && previous.lastSeed() == previous.Gossip.Listen {
		return cli.WithHint(fault.Exists.New("%s was created with %s, not %d", folder, cli.Count(i, "node"), p.nodes), nodeCountHint)
	}
	if i == 0 && !cli.FileExists(filepath.Join(folder, "ca", "ca.crt")) {
		return cli.WithHint(fault.Exists.New("%s is not empty, and is not a cluster directory", folder), "choose a new or empty directory")
	}
	return cli.WithHint(fault.Exists.New("%s has a cluster, but its node %s is missing", folder, initialNodeID(i)),
		"if the node was retired, take cluster init out of your automation; otherwise check --nodes, or restore the node's directory")
}

// joinedAfter reports whether c was created by a later join, and not by the init that created first.
func (c AgentConfig) joinedAfter(first AgentConfig) bool {
	return len(c.Gossip.Join) >= len(first.Gossip.Join) && c.lastSeed() != first.lastSeed()
}

// checkIsAt returns an error unless the existing node listens on or advertises the given address.
func (c AgentConfig) checkIsAt(address string) error {
	if address == c.Listen || address == c.Advertise {
		return nil
	}
	return cli.WithHint(fault.Exists.New("node %s already exists with the address %s, not %s", c.Node, c.advertisedAddress(), address),
		"pass the --host and --base-port that are in %s", c.Path("agent.yaml"))
}
