package cluster

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"acquired/cmd/acquired/cli"
)

// This file edits gossip.join, the list of addresses (seeds) that a node contacts first to discover the cluster.

// missingSeeds returns the gossip addresses of the other listed nodes that are not in c's gossip.join.
func (f *clusterFolder) missingSeeds(c AgentConfig, list []string) (missing []string) {
	for i, other := range f.Nodes {
		if other.Node == c.Node || other.isCopy() || !slices.Contains(list, other.Node) {
			continue
		}
		if !slices.Contains(c.Gossip.Join, f.gossip[i]) {
			missing = append(missing, f.gossip[i])
		}
	}
	return missing
}

// lastSeed returns the last address in gossip.join, which shows which command created the node. `cluster init` ends
// every node's list with the last initial node, whereas `cluster join` ends the new node's list with that new node.
// Seeds that are added later go at the front, so the last address never changes.
func (c AgentConfig) lastSeed() string {
	if len(c.Gossip.Join) == 0 {
		return ""
	}
	return c.Gossip.Join[len(c.Gossip.Join)-1]
}

// prependSeeds inserts seeds at the front of gossip.join in the text of an agent.yaml, and changes nothing else.
func prependSeeds(content []byte, seeds []string) ([]byte, error) {
	if len(seeds) == 0 {
		return content, nil
	}
	var document struct{ Gossip struct{ Join yaml.Node } }
	if err := yaml.Unmarshal(content, &document); err != nil {
		return nil, err
	}
	list := document.Gossip.Join
	lines := strings.Split(string(content), "\n")
	if list.Kind != yaml.SequenceNode || list.Line > len(lines) {
		return nil, errLayout
	}
	line := lines[list.Line-1]
	for _, seed := range slices.Backward(seeds) {
		if list.Style == yaml.FlowStyle {
			line = strings.Replace(line, "[", "["+strconv.Quote(seed)+", ", 1)
		} else {
			line = strings.Repeat(" ", list.Column-1) + "- " + strconv.Quote(seed) + "\n" + line
		}
	}
	lines[list.Line-1] = line
	result := []byte(strings.Join(lines, "\n"))
	return result, checkEdit(content, result, func(c *AgentConfig) { c.Gossip.Join = slices.Concat(seeds, c.Gossip.Join) })
}

var errLayout = errors.New("its layout cannot be edited automatically")

// checkEdit confirms that an edit of the text made only the intended change. That catches unusual
// layouts, such as JSON.
func checkEdit(before, after []byte, change func(*AgentConfig)) error {
	var want, got AgentConfig
	err := errors.Join(cli.DecodeStrict(before, &want), cli.DecodeStrict(after, &got))
	change(&want)
	if err != nil || !reflect.DeepEqual(got, want) {
		return errLayout
	}
	return nil
}
