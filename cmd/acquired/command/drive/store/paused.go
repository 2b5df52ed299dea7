package store

import (
	"context"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// describePausedDeletions returns a warning if the cluster has paused the deletion of objects from its stores, and
// otherwise "". It also returns "" if the query fails, as it does for a caller without Admin on /.
func describePausedDeletions(ctx context.Context, c *client.Client) string {
	warning, _ := findPausedDeletions(ctx, c)
	return warning
}

// findPausedDeletions is like describePausedDeletions, and also reports whether the cluster has answered.
func findPausedDeletions(ctx context.Context, c *client.Client) (warning string, isKnown bool) {
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Any), reachTimeout)
	defer cancel()
	// ListItems is needed because a cluster that has no store for drives reports the pause only in the full list.
	res, err := c.Cluster.Paused(ctx, &pb.PausedRequest{ListItems: true})
	for _, part := range res.GetPaused() {
		if part.Kind == "deletions" {
			return part.Problem + "; " + part.Advice, true
		}
	}
	return "", err == nil
}
