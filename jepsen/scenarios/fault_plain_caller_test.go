package scenarios

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/metadata"

	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testbed"
	pb "acquired/proto/acquired/v1"
)

// Callers without retries stay at the surviving nodes, while the leader hands over or is killed.
func TestPlainCallers(t *testing.T) {
	t.Parallel()
	c, _ := start(t, cluster.Options{})
	first := &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/data/first", Parents: true}}}
	if _, err := c.Dial().Acl.Change(t.Context(), &pb.ChangeRequest{Changes: []*pb.Change{first}}); err != nil {
		t.Fatal(err)
	}
	var calls atomic.Int64
	for range rounds(1, 20) {
		callPlainly(t, c, c.Others(), &calls, func() { c.Run("cluster", "transfer-leader") })
		leader := c.Node(c.LeaderAmong())
		callPlainly(t, c, c.Others(leader.ID), &calls, func() {
			leader.Kill()
			c.LeaderAmong(c.Others(leader.ID)...)
		})
		rejoin(t, c, leader)
	}
	t.Logf("%d writes, each with a read", calls.Load())
}

// callPlainly keeps two callers busy at each of the nodes during disturb.
func callPlainly(t *testing.T, c *cluster.Cluster, nodes []string, calls *atomic.Int64, disturb func()) {
	t.Helper()
	var addresses []string
	for _, id := range nodes {
		addresses = append(addresses, c.Node(id).Address(), c.Node(id).Address())
	}
	conns, err := testbed.Dial(c.Context(), addresses, true)
	if err != nil {
		t.Fatal(err)
	}
	running, stop := context.WithCancel(t.Context())
	defer stop()
	var callers errgroup.Group
	for _, conn := range conns {
		defer conn.Close()
		next := func() error {
			return createOnce(t.Context(), pb.NewAclClient(conn), fmt.Sprint("/data/plain-", calls.Add(1)))
		}
		if err := next(); err != nil {
			t.Fatal(err)
		}
		callers.Go(func() (err error) {
			for err == nil && running.Err() == nil {
				err = next()
			}
			return err
		})
	}
	disturb()
	stop()
	if err := callers.Wait(); err != nil {
		t.Fatal(err)
	}
}

// createOnce fails if its write is applied twice, because the path then exists, or not at all.
func createOnce(ctx context.Context, acl pb.AclClient, path string) error {
	create := &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path}}}
	if _, err := acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{create}}); err != nil {
		return err
	}
	latest := metadata.AppendToOutgoingContext(ctx, "acquired-read", "latest")
	_, err := acl.Describe(latest, &pb.DescribeRequest{Path: path})
	return err
}
