package bench

import (
	"context"
	"slices"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// An outage kills one node during a run, and restarts it afterwards. The zero value does nothing.
type outage struct {
	nodes *nodes
	// victim is the id of the node.
	victim string
}

// planOutage chooses the leader or a follower, as role says.
func planOutage(ctx context.Context, c *client.Client, n *nodes, role string) (outage, error) {
	if n == nil || role == "" {
		return outage{}, nil
	}
	status, err := c.Cluster.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return outage{}, err
	}
	i := slices.IndexFunc(status.Nodes, func(node *pb.NodeStatus) bool { return (node.Id == status.Leader) == (role == "leader") })
	if i < 0 {
		return outage{}, fault.Unavailable.New("the cluster has no %s to kill", role)
	}
	return outage{n, status.Nodes[i].Id}, nil
}

// during kills the node after a quarter of the load's duration, and returns the load's result.
func (o outage) during(ctx context.Context, l load, do call) (*measured, error) {
	if o.nodes == nil {
		return l.run(ctx, do)
	}
	killed := make(chan struct{})
	time.AfterFunc(l.duration/4, func() { defer close(killed); o.nodes.kill(o.victim) })
	m, err := l.run(ctx, do)
	if err == nil {
		<-killed
	}
	return m, err
}

// end restarts the node, and waits until it has caught up.
func (o outage) end(ctx context.Context, c *client.Client) error {
	if o.nodes == nil {
		return nil
	}
	if err := o.nodes.restart(o.victim); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for {
		status, err := c.Cluster.Status(ctx, &pb.StatusRequest{})
		if err == nil && !slices.ContainsFunc(status.Nodes, func(node *pb.NodeStatus) bool { return !node.Healthy || node.Lag > 0 }) {
			return nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return fault.Unavailable.New("%s did not catch up within %s of its restart", o.victim, catchUpTimeout)
		}
	}
}

const catchUpTimeout = 5 * time.Minute
