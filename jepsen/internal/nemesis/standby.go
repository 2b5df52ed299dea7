package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"acquired/jepsen/internal/testbed"
	pb "acquired/proto/acquired/v1"
)

// WithStandby is the name of the fault that requires a standby.
const WithStandby = "with-standby"

// checkStandby returns Broken if the standby has ever been given a vote, asked for votes, or led.
func (n *Nemesis) checkStandby() error {
	standby := n.Cluster.Standby()
	if standby == nil {
		return nil
	}
	for _, text := range []string{"leader=true", "starting election"} {
		if standby.Count(text) > 0 {
			return Broken{fmt.Errorf("the standby %s logged %q", standby.ID, text)}
		}
	}
	for _, node := range n.Cluster.Nodes {
		if node.Count(fmt.Sprintf(`msg="node promoted to voter" self=%s node=%s`, node.ID, standby.ID)) > 0 {
			return Broken{fmt.Errorf("%s promoted the standby %s to a voter", node.ID, standby.ID)}
		}
	}
	return nil
}

// withStandby cuts off the leader, the standby and as many voters as make them a majority only if the
// standby counts. The leader must stop serving, and the other side must elect a new one.
func (n *Nemesis) withStandby(ctx context.Context) (effect, error) {
	old, err := n.leader(ctx, nil)
	if err != nil {
		return effect{}, err
	}
	voters := len(n.Cluster.Nodes) - 1
	side := []int{old.Number, n.Cluster.Standby().Number}
	for number := 1; len(side) <= voters/2; number++ {
		if number != old.Number {
			side = append(side, number)
		}
	}
	e, err := n.partition(ctx, side...)
	if err != nil {
		return effect{}, err
	}
	var next *testbed.Node
	if err := n.await(ctx, func(ctx context.Context) error {
		if next = n.Cluster.Leader(); next == nil || slices.Contains(side, next.Number) {
			return errors.New("the majority of the voters has elected no leader")
		}
		status, err := pb.NewClusterClient(n.conn(old)).Status(ctx, &pb.StatusRequest{})
		if err == nil && status.Leader == old.ID {
			return errors.New(old.ID + " still leads, with the standby and a minority of the voters")
		}
		return err
	}); err != nil {
		return effect{}, promised(ctx, err)
	}
	e.proof += fmt.Sprintf("; %s stepped down, and %s took over", old.ID, next.ID)
	return e, nil
}
