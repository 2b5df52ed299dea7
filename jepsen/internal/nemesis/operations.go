package nemesis

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"

	"google.golang.org/grpc/metadata"

	"acquired/jepsen/internal/history"
	"acquired/jepsen/internal/testbed"
	pb "acquired/proto/acquired/v1"
)

// once gives every attempt of a write the same request id, so that a late one changes nothing.
func once(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "acquired-request-id", rand.Text())
}

func (n *Nemesis) transfer(ctx context.Context) (effect, error) {
	old, err := n.leader(ctx, nil)
	if err != nil {
		return effect{}, err
	}
	var res *pb.TransferLeaderResponse
	if err := n.await(ctx, func(ctx context.Context) (err error) {
		if res, err = n.atLeader().TransferLeader(ctx, &pb.TransferLeaderRequest{}); err == nil && res.Leader == old.ID {
			return errors.New(old.ID + " leads again")
		}
		return err
	}); err != nil {
		return effect{}, err
	}
	return effect{proof: fmt.Sprintf("leadership moved from %s to %s", old.ID, res.Leader)}, nil
}

// leave removes a node from the cluster, and readmits it with its data or without.
func (n *Nemesis) leave(ctx context.Context) (effect, error) {
	node, err := n.victim()
	if err != nil {
		return effect{}, err
	}
	node.ExpectExit()
	if err := n.await(once(ctx), func(ctx context.Context) error {
		_, removeErr := n.atLeader().Remove(ctx, &pb.RemoveRequest{Id: node.ID})
		members, err := n.atLeader().Members(ctx, &pb.MembersRequest{})
		if err != nil || !slices.Contains(members.Removed, node.ID) || isMember(members, node) {
			return errors.Join(errors.New(node.ID+" is still a member"), removeErr, err)
		}
		return nil
	}); err != nil {
		return effect{}, err
	}
	node.Kill()
	if n.random.IntN(2) == 0 {
		if err := node.Disk.Wipe(); err != nil {
			return effect{}, err
		}
	}
	return effect{node.ID + " is listed as removed", func(ctx context.Context) error { return n.readmit(ctx, node) }}, nil
}

func isMember(members *pb.MembersResponse, node *testbed.Node) bool {
	return slices.ContainsFunc(members.Nodes, func(m *pb.NodeStatus) bool { return m.Id == node.ID && m.Suffrage != "none" })
}

func (n *Nemesis) readmit(ctx context.Context, node *testbed.Node) error {
	if err := n.await(once(ctx), func(ctx context.Context) error {
		if err := n.startOthers(node); err != nil {
			return err
		}
		_, err := n.atLeader().Admit(ctx, &pb.AdmitRequest{Id: node.ID})
		return err
	}); err != nil {
		return promised(ctx, fmt.Errorf("readmit %s: %w", node.ID, err))
	}
	// A member that has not applied the readmission yet would tell the node to exit.
	for _, other := range n.Cluster.Nodes {
		if other == node {
			continue
		}
		if err := n.await(ctx, func(ctx context.Context) error {
			return errors.Join(n.startOthers(node), n.readLatest(ctx, other))
		}); err != nil {
			return promised(ctx, err)
		}
	}
	return node.Start()
}

// startOthers restarts agents that exited on purpose after a long pause.
func (n *Nemesis) startOthers(except *testbed.Node) (err error) {
	for _, node := range n.Cluster.Nodes {
		if node != except {
			err = errors.Join(err, node.Start())
		}
	}
	return err
}

// wipe replaces the disk of a node. The cluster must remove it, add it again, and send it its state.
func (n *Nemesis) wipe(context.Context) (effect, error) {
	node, err := n.victim()
	if err != nil {
		return effect{}, err
	}
	node.Kill()
	if err := node.Disk.Wipe(); err != nil {
		return effect{}, err
	}
	return effect{node.ID + " has no data directory", restart(node)}, nil
}

// restore saves a backup, lets every workload write past it, and restores it as the runbook says.
// The models then check that exactly those writes are gone.
func (n *Nemesis) restore(ctx context.Context) (effect, error) {
	file := n.Cluster.Path("backup.tar")
	defer os.Remove(file)
	var r history.Restore
	if err := n.await(ctx, func(context.Context) (err error) {
		r.Backup, err = n.snapshotCommand(ctx, "save", file)
		return err
	}); err != nil {
		return effect{}, err
	}
	if err := n.awaitTrue(ctx, "a workload makes no progress", n.Load.Progress()); err != nil {
		return effect{}, err
	}
	// A restore without an answer stays in progress for the rest of the history.
	r.Index, r.Return = math.MaxUint64, math.MaxInt64
	var before uint64
	err := n.Load.Restore(r.Backup, func() error {
		before, r.Call = n.Load.Newest(), n.Recorder.Now()
		err := n.await(ctx, func(context.Context) error {
			index, err := n.restoreSnapshot(ctx, file)
			if err == nil {
				r.Index, r.Return = index, n.Recorder.Now()
			}
			return err
		})
		n.Recorder.Update(func(h *history.History) { h.Restores = append(h.Restores, r) })
		if err != nil {
			return err
		}
		return n.await(ctx, func(context.Context) error { return n.patientCommand(ctx, "cluster", "resume") })
	})
	if err != nil {
		return effect{}, err
	}
	return effect{proof: fmt.Sprintf("the state of index %d replaced that of %d, at %d", r.Backup, before, r.Index)}, nil
}

// restoreSnapshot restores a file, and accepts the risks for which that would be refused: the workloads revoke access
// all the time, and some runs mix encrypted and plain nodes.
func (n *Nemesis) restoreSnapshot(ctx context.Context, file string) (index uint64, err error) {
	return n.snapshotCommand(ctx, "restore", file, "--yes", "--unencrypted", "--revive-access")
}

// snapshotCommand runs "cluster snapshot", and returns the index that it prints.
func (n *Nemesis) snapshotCommand(ctx context.Context, args ...string) (index uint64, err error) {
	printed, err := n.Cluster.Command(ctx, slices.Concat([]string{"cluster", "snapshot"}, args, []string{"-o", "json", "--timeout", n.Patience.String()})...)
	if err != nil {
		return 0, err
	}
	var answer struct{ Index json.Number }
	if err := json.Unmarshal([]byte(printed), &answer); err != nil {
		return 0, err
	}
	_, err = fmt.Sscan(answer.Index.String(), &index)
	return index, err
}

// upgrade restarts one node after another with the new program, and then raises the format.
func (n *Nemesis) upgrade(ctx context.Context) (effect, error) {
	var before *pb.StatusResponse
	if err := n.await(ctx, func(ctx context.Context) (err error) {
		before, err = n.atLeader().Status(ctx, &pb.StatusRequest{})
		return err
	}); err != nil {
		return effect{}, err
	}
	for _, i := range n.random.Perm(len(n.Cluster.Nodes)) {
		node := n.Cluster.Nodes[i]
		if node.Standby { // it has had the new program from the start
			continue
		}
		if err := node.Terminate(); err != nil {
			return effect{}, err
		}
		if err := n.awaitTrue(ctx, node.ID+" ignores SIGTERM", func() bool { return !node.Running() }); err != nil {
			return effect{}, promised(ctx, err)
		}
		node.Program = n.Program
		if err := node.SetInitialDiskKey(); err != nil {
			return effect{}, err
		}
		if err := n.Recover(ctx); err != nil {
			return effect{}, err
		}
	}
	var after *pb.UpgradeResponse
	if err := n.await(ctx, func(ctx context.Context) (err error) {
		after, err = n.atLeader().Upgrade(ctx, &pb.UpgradeRequest{})
		return err
	}); err != nil {
		return effect{}, promised(ctx, err)
	}
	return effect{proof: fmt.Sprintf("every node restarted with the new program; format %d became %d", before.Format, after.Format)}, nil
}
