package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file compares the nodes' state hashes and audit logs, for `cluster hash` and `cluster doctor`. Nodes that have
// applied the same log index must agree on both. An audit head is the number and hash of the last audit line.

const (
	differentStateAdvice = "a node that differs from a majority stops by itself; see docs/runbooks/quarantined-node.md"
	differentAuditAdvice = "keep the data of each node; see docs/runbooks/quarantined-node.md#if-the-audit-logs-differ"
)

func printHashes(w io.Writer, answer proto.Message) {
	cli.Row(w, "NODE", "INDEX", "HASH")
	for _, n := range answer.(*pb.HashResponse).Nodes {
		if n.Error != "" {
			cli.Row(w, n.Id, "-", n.Error)
			continue
		}
		cli.Row(w, n.Id, cli.Number(n.Index), n.Hash)
	}
}

// verifyHashes returns an error if nodes at the same index have different states or audit logs, or else if a node
// gave no hash.
func verifyHashes(answer proto.Message) error {
	nodes := answer.(*pb.HashResponse).Nodes
	if difference, ok := compareNodes(nodes); ok {
		return cli.WithHint(fault.Conflict.New("%s", difference.Problem), "%s", difference.Advice)
	}
	var missing []string
	for _, node := range nodes {
		if node.Error != "" {
			missing = append(missing, node.Id)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	incomplete := fault.Unserved(fault.Definite, "not all nodes were compared: no hash from %s", strings.Join(missing, ", "))
	return cli.WithHint(incomplete, "try again when every node is running and has caught up: acquired cluster status --wait")
}

// findDifferences compares the nodes for doctor. It ignores errors, because doctor's other checks report nodes that do
// not respond.
func findDifferences(ctx context.Context, c *client.Client) []finding {
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Any), 2*doctorTimeout)
	defer cancel()
	res, _ := c.Cluster.Hash(ctx, &pb.HashRequest{})
	if difference, ok := compareNodes(res.GetNodes()); ok {
		return []finding{difference}
	}
	return nil
}

// compareNodes returns the first difference between nodes that are at the same index.
func compareNodes(nodes []*pb.NodeHash) (difference finding, ok bool) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *pb.NodeHash) bool { return n.Error != "" })
	for i, node := range nodes {
		for _, earlier := range nodes[:i] {
			if earlier.Index == node.Index && earlier.Hash != node.Hash {
				problem := fmt.Sprintf("%s and %s differ at index %d", earlier.Id, node.Id, node.Index)
				return finding{"", "hash", problem, differentStateAdvice}, true
			}
		}
	}
	nodes = slices.DeleteFunc(nodes, func(n *pb.NodeHash) bool { return n.AuditHead == nil })
	for _, node := range nodes {
		if node.Index == nodes[0].Index && !proto.Equal(node.AuditHead, nodes[0].AuditHead) {
			problem := fmt.Sprintf("the nodes' audit logs differ at index %d: %s", node.Index, describeAuditHeads(nodes))
			return finding{"", "audit", problem, differentAuditAdvice}, true
		}
	}
	return finding{}, false
}

func describeAuditHeads(nodes []*pb.NodeHash) string {
	var heads []string
	for _, n := range nodes {
		heads = append(heads, fmt.Sprintf("%s ends at line %d with hash %.12s", n.Id, n.AuditHead.Lines, n.AuditHead.Hash))
	}
	return strings.Join(heads, ", ")
}

// warnOfUncomparedAuditLogs returns a warning that names the nodes for which no audit head was reported, or "".
func warnOfUncomparedAuditLogs(_ context.Context, _ *client.Client, _, answer proto.Message) string {
	var older []string
	for _, n := range answer.(*pb.HashResponse).Nodes {
		if n.Error == "" && n.AuditHead == nil {
			older = append(older, n.Id)
		}
	}
	if len(older) == 0 {
		return ""
	}
	return "audit logs were not compared for " + strings.Join(older, ", ") + ": that requires v0.9.0 on them, and on the node that is asked"
}
