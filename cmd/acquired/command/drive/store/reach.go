package store

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// reachTimeout leaves a node time to wait for a store that does not answer.
const reachTimeout = 10 * time.Second

// checkReach asks every node whether it can reach a store, and returns warnings about those that cannot. A store
// without storage tiers holds no drives, and is not checked.
func checkReach(ctx context.Context, c *client.Client, store *pb.StoreSettings) []string {
	if len(store.Tiers) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Latest), reachTimeout)
	defer cancel()
	status, err := c.Cluster.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return []string{"the store was tested only from the leader: " + err.Error()}
	}
	warnings := make([]string, len(status.Nodes))
	var asking sync.WaitGroup
	for i, node := range status.Nodes {
		// Skip nodes that are not Raft members. A single node is the leader, which has already tested the store.
		if node.Suffrage != "none" && len(status.Nodes) > 1 {
			asking.Go(func() { warnings[i] = checkNode(ctx, c, node, store) })
		}
	}
	asking.Wait()
	return slices.DeleteFunc(warnings, func(warning string) bool { return warning == "" })
}

func checkNode(ctx context.Context, c *client.Client, node *pb.NodeStatus, store *pb.StoreSettings) string {
	if node.Version == "" {
		return "the store was not tested from " + node.Id + ", which is down"
	}
	res, err := pb.NewClusterClient(c.Node(node.Address)).Paused(ctx, &pb.PausedRequest{})
	if err != nil {
		return fmt.Sprintf("the store was not tested from %s: %v", node.Id, err)
	}
	for _, part := range res.Paused {
		switch {
		case part.Kind != "store" || part.Name != store.Name:
		case store.Folder:
			return node.Id + " cannot reach the folder, so uploads, downloads and jobs fail there: set files.folder in every agent.yaml to a directory that all nodes share"
		default:
			return node.Id + " cannot reach the store, so uploads, downloads and jobs fail there: " + part.Problem
		}
	}
	return ""
}
