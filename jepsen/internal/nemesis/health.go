package nemesis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"acquired/jepsen/internal/testbed"
	pb "acquired/proto/acquired/v1"
)

func latest(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "acquired-read", "latest")
}

func (n *Nemesis) conn(node *testbed.Node) *grpc.ClientConn { return n.Operator[node.Number-1] }

// atLeader returns a client for the leader, or for any node if there is none.
func (n *Nemesis) atLeader() pb.ClusterClient {
	if leader := n.Cluster.Leader(); leader != nil {
		return pb.NewClusterClient(n.conn(leader))
	}
	return pb.NewClusterClient(n.Operator[0])
}

func (n *Nemesis) readLatest(ctx context.Context, node *testbed.Node) error {
	_, err := pb.NewIdentityClient(n.conn(node)).Whoami(latest(ctx), &pb.WhoamiRequest{})
	return err
}

// AwaitHealthy starts the agents that are stopped, and waits until every node is a healthy voter, or
// standby, that serves latest reads.
func (n *Nemesis) AwaitHealthy(ctx context.Context) error {
	err := n.await(ctx, func(ctx context.Context) error {
		if n.checkStandby() != nil {
			return nil // waiting does not help
		}
		for _, node := range n.Cluster.Nodes {
			if err := node.Start(); err != nil {
				return err
			}
		}
		if err := n.readLatest(ctx, n.Cluster.Nodes[0]); err != nil { // a new cluster has then raised its format
			return fmt.Errorf("%s serves no latest read: %w", n.Cluster.Nodes[0].ID, err)
		}
		status, err := n.atLeader().Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return err
		}
		for _, node := range n.Cluster.Nodes {
			if err := n.checkHealthy(ctx, node, status); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return promised(ctx, fmt.Errorf("the cluster did not recover: %w", err))
	}
	return n.checkStandby()
}

func (n *Nemesis) checkHealthy(ctx context.Context, node *testbed.Node, status *pb.StatusResponse) error {
	if err := n.readLatest(ctx, node); err != nil {
		return fmt.Errorf("%s serves no latest read: %w", node.ID, err)
	}
	suffrage := "voter"
	if node.Standby {
		suffrage = "standby"
	}
	if !slices.ContainsFunc(status.Nodes, func(s *pb.NodeStatus) bool { return s.Id == node.ID && s.Healthy && s.Suffrage == suffrage }) {
		return fmt.Errorf("%s is not a healthy %s: %v", node.ID, suffrage, status)
	}
	return nil
}

// Recover waits until the cluster is healthy and every workload makes progress.
func (n *Nemesis) Recover(ctx context.Context) error {
	progress := n.Load.Progress()
	if err := n.AwaitHealthy(ctx); err != nil {
		return err
	}
	return n.awaitTrue(ctx, "a workload makes no progress", progress)
}

// Audit runs after the load has stopped. It reads every workload at every node, makes each node
// verify its own books, and compares the state hashes.
func (n *Nemesis) Audit(ctx context.Context) error {
	for _, node := range n.Cluster.Nodes {
		if err := n.awaitTrue(ctx, node.ID+" does not answer the final reads", func() bool { return n.Load.ReadAt(ctx, node)() }); err != nil {
			return err
		}
		var findings []string
		if err := n.await(ctx, func(ctx context.Context) (err error) {
			findings, err = verify(latest(ctx), n.conn(node))
			return err
		}); err != nil {
			return fmt.Errorf("verify %s: %w", node.ID, err)
		}
		if len(findings) > 0 {
			return Broken{fmt.Errorf("%s fails its own verification: %q", node.ID, findings)}
		}
	}
	return n.compareHashes(ctx)
}

func verify(ctx context.Context, conn *grpc.ClientConn) (findings []string, err error) {
	claims, err := pb.NewClaimClient(conn).Verify(ctx, &pb.VerifyClaimsRequest{})
	if err != nil {
		return nil, err
	}
	usage, err := pb.NewUsageClient(conn).Verify(ctx, &pb.VerifyUsageRequest{})
	if err != nil {
		return nil, err
	}
	findings = append(claims.Findings, usage.Findings...)
	ledger, err := pb.NewLedgerClient(conn).Verify(ctx, &pb.VerifyRequest{})
	for err == nil {
		var res *pb.VerifyResponse
		res, err = ledger.Recv()
		for _, finding := range res.GetFindings() {
			findings = append(findings, fmt.Sprint(finding))
		}
	}
	if errors.Is(err, io.EOF) {
		return findings, nil
	}
	return nil, err
}

func (n *Nemesis) compareHashes(ctx context.Context) error {
	var hashes []*pb.NodeHash
	if err := n.await(ctx, func(ctx context.Context) error {
		res, err := n.atLeader().Hash(latest(ctx), &pb.HashRequest{})
		hashes = res.GetNodes()
		for _, h := range hashes {
			if h.Hash == "" {
				return fmt.Errorf("%s has no state hash: %s", h.Id, h.Error)
			}
		}
		return err
	}); err != nil {
		return err
	}
	for _, h := range hashes {
		if h.Hash != hashes[0].Hash {
			return Broken{fmt.Errorf("the state hashes differ: %v and %v", hashes[0], h)}
		}
	}
	for _, h := range hashes {
		if !proto.Equal(h.AuditHead, hashes[0].AuditHead) {
			return Broken{fmt.Errorf("the audit logs differ: %v and %v", hashes[0], h)}
		}
	}
	return nil
}
