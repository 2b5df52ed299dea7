package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

// ensure creates the cluster directory, or checks that the existing one matches the plan.
func (p clusterPlan) ensure(folder string) (cluster string, changed bool, err error) {
	if err := p.validate(); err != nil {
		return "", false, err
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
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

// compare returns the id of the cluster in folder, if it began with the planned nodes. It does not
// need the CA's key, which may be kept offline.
func (p clusterPlan) compare(folder string) (cluster string, err error) {
	var first AgentConfig
	for i := range p.nodes {
		planned := p.addresses(i)
		path := filepath.Join(folder, planned.id, "agent.yaml")
		if !cli.FileExists(path) {
			return "", fault.Exists.New("%s is not empty, and has no %s/agent.yaml", folder, planned.id)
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
			return "", fault.Exists.New("%s has nodes of two clusters, %s and %s", folder, first.Cluster, c.Cluster)
		case c.joinedAfter(first):
			return "", fault.Exists.New("%s was created with fewer nodes than %d: %s joined later", folder, p.nodes, c.Node)
		}
		if err := c.checkIsAt(planned.listen); err != nil {
			return "", err
		}
	}
	next, err := readAgentConfig(filepath.Join(folder, initialNodeID(p.nodes), "agent.yaml"), nil)
	if err == nil && len(next.InitialNodes) > 0 && !next.joinedAfter(first) {
		return "", fault.Exists.New("%s was created with more nodes than %d", folder, p.nodes)
	}
	return first.Cluster, nil
}

// joinedAfter reports whether join created c. init gives all nodes the same seeds, and join appends the
// new node's address only to its own.
func (c AgentConfig) joinedAfter(first AgentConfig) bool {
	seeds := c.Gossip.Join
	return len(seeds) > len(first.Gossip.Join) && !slices.Contains(first.Gossip.Join, seeds[len(seeds)-1])
}

// checkIsAt refuses a repeat that gives an existing node another address.
func (c AgentConfig) checkIsAt(address string) error {
	if address == c.Listen || address == c.Advertise {
		return nil
	}
	return cli.WithHint(fault.Exists.New("%s is at %s, not at %s", c.Node, c.advertisedAddress(), address),
		"pass the --host and --base-port that are in %s", c.Path("agent.yaml"))
}
