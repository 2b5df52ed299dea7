package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	defaultHealthyTimeout = 5 * time.Minute
	healthyPollInterval   = 300 * time.Millisecond
)

// showWhenHealthy implements `cluster status --wait`. It polls until every member is healthy and has caught up.
func showWhenHealthy(cmd *cobra.Command, g *cli.Globals) error {
	timeout := defaultHealthyTimeout
	if g.Flags.Changed("timeout") {
		timeout = g.Timeout
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
	defer cancel()
	var problem string
	for {
		waited := time.Since(began)
		status, err := askStatus(ctx, g)
		switch {
		case err == nil:
			problem = whyUnhealthy(status, waited)
		case ctx.Err() != nil && problem != "": // keep the previous problem, which is more useful than a timeout
		case ctx.Err() != nil, errors.Is(err, fault.Unavailable):
			problem = err.Error()
		default:
			return err
		}
		if problem == "" {
			return g.Output.Show(cmd.OutOrStdout(), statusOf(status))
		}
		select {
		case <-time.After(healthyPollInterval):
		case <-ctx.Done():
			err := fault.Unavailable.New("the cluster is not healthy after %s: %s", time.Since(began).Round(time.Second), problem)
			return cli.WithHint(err, "do not restart another node; to find the cause: acquired cluster doctor")
		}
	}
}

// askStatus fetches the status over a new connection, because no node may have been running at the last attempt.
func askStatus(ctx context.Context, g *cli.Globals) (*pb.StatusResponse, error) {
	c, err := g.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Cluster.Status(ctx, &pb.StatusRequest{})
}

// whyUnhealthy describes the members that are not ready. It returns "" if there is a leader, and every member is
// healthy and has the writes from before the wait began.
func whyUnhealthy(status *pb.StatusResponse, waited time.Duration) string {
	var reasons []string
	if status.Leader == "" {
		reasons = append(reasons, "there is no leader")
	}
	for _, node := range status.Nodes {
		answers := node.Version != ""
		switch {
		case node.Suffrage == "none" && !answers: // gossip remembers nodes that were removed
		case !answers:
			reasons = append(reasons, node.Id+" does not answer")
		case isTooOld(node.Supports, status.Format):
			reasons = append(reasons, node.Id+": "+describeTooOld(node.Supports, status.Format))
		case node.Suffrage == "none", node.Suffrage == "nonvoter":
			reasons = append(reasons, node.Id+" is still joining")
		case !node.Healthy:
			reasons = append(reasons, node.Id+" is not healthy")
		case status.Leader != "" && !hasCaughtUp(node, waited):
			reasons = append(reasons, fmt.Sprintf("%s has not caught up (lag %d)", node.Id, node.Lag))
		}
	}
	return strings.Join(reasons, "; ")
}

// hasCaughtUp reports whether the node has all writes from before the wait began, which is so if its state is less
// stale than the time waited. The lag in entries is a poor test: it is rarely 0 on a busy cluster, and on an idle
// cluster it is 0 even before the leader has reached the node.
func hasCaughtUp(node *pb.NodeStatus, waited time.Duration) bool {
	return node.AgeMilliseconds != nil && time.Duration(*node.AgeMilliseconds)*time.Millisecond < waited
}
