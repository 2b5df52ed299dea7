package server

import (
	"context"
	"sync"
	"time"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
)

// This file implements drills. A drill is a rehearsal of a restore, on a cluster that must not affect the outside
// world: it sends no notifications, hands out no jobs and does not write to file stores. BeginDrill starts a drill, and
// Resume ends it.

// outsideWork runs the leader's periodic tasks that act outside the cluster: those of the services that do not set
// LeadsInside. The tasks are stopped during a drill, and restart afterwards as if the node had just become the leader.
type outsideWork struct {
	mu sync.Mutex
	// ticks has one periodic function for each service. ticks, ctx and cancel are nil while the work is stopped.
	ticks  []func(context.Context)
	ctx    context.Context
	cancel context.CancelFunc
}

// tick runs each task once, and first starts the tasks if they are stopped. In a drill it stops them instead. term is
// cancelled when the node loses its leadership.
func (w *outsideWork) tick(term context.Context, backend rpc.Backend, services []rpc.Service) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if rpc.InDrill(backend) {
		w.stopLocked()
		return
	}
	if w.ctx == nil {
		w.ctx, w.cancel = context.WithCancel(term)
		for _, service := range services {
			if service.Lead != nil && !service.LeadsInside {
				w.ticks = append(w.ticks, service.Lead())
			}
		}
	}
	for _, tick := range w.ticks {
		tick(w.ctx)
	}
}

// stop waits for a tick in progress, and cancels what the ticks have started in the background.
func (w *outsideWork) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopLocked()
}

func (w *outsideWork) stopLocked() {
	if w.cancel != nil {
		w.cancel()
	}
	w.ticks, w.ctx, w.cancel = nil, nil, nil
}

func (s *clusterService) BeginDrill(ctx context.Context, req *pb.BeginDrillRequest) (*pb.BeginDrillResponse, error) {
	if err := s.mayChange(ctx); err != nil {
		return nil, err
	}
	n := s.node
	if err := n.checkMayBeginDrill(ctx, req); err != nil {
		return nil, err
	}
	res, err := rpc.Propose(ctx, n.rpc, system.BeginDrill, req)
	if err != nil {
		return nil, err
	}
	n.outside.stop()
	return res, nil
}

// checkMayBeginDrill refuses a drill on a cluster that holds data, unless the request forces it or a drill is already
// running. Such a cluster may be in use: the drill would interrupt its service, and the restore that follows would
// replace its data.
func (n *Node) checkMayBeginDrill(ctx context.Context, req *pb.BeginDrillRequest) error {
	v, err := n.store.LatestView(ctx, command.Caller{})
	if err != nil {
		return err
	}
	pathCount, inDrill := tree.Count(v), system.InDrill(v)
	v.Close()
	if pathCount > 0 && !inDrill && !req.Force {
		return fault.Conflict.New("cluster %s holds data and may be in use: run the drill on a new cluster, or add --force to use this one", n.config.Cluster)
	}
	return nil
}

// prepareDrill runs before a backup replaces the state. If the cluster is in a drill, it stops any outside work that
// began before the drill, so that this work cannot see the restored data. Otherwise it refuses a backup that was saved
// during a drill, because that backup may contain test data.
func (n *Node) prepareDrill(ctx context.Context, backup kv.Engine) error {
	cluster, err := n.store.LatestView(ctx, command.Caller{})
	if err != nil {
		return err
	}
	inDrill := system.InDrill(cluster)
	cluster.Close()
	if inDrill {
		n.outside.stop()
		return nil
	}
	m := fsm.New(backup)
	defer m.Close()
	saved := m.View(command.Caller{})
	defer saved.Close()
	if system.InDrill(saved) {
		return fault.Conflict.New("the snapshot was saved during a drill, and may contain test data: " +
			"to use it anyway, restore it with --drill, and then run `acquired cluster resume`")
	}
	return nil
}

func (s *clusterService) Paused(ctx context.Context, req *pb.PausedRequest) (*pb.PausedResponse, error) {
	if _, err := rpc.Read(ctx, s.node.rpc, system.Administer, &pb.StatusRequest{}); err != nil {
		return nil, err
	}
	return &pb.PausedResponse{Paused: s.node.pausedParts(ctx, req.ListItems)}, nil
}

// pausedParts lists the features that are paused until an operator acts, usually by calling Resume. With listItems, it
// also lists the individual items that are waiting.
func (n *Node) pausedParts(ctx context.Context, listItems bool) (paused []*pb.PausedPart) {
	v := n.store.View(command.Caller{})
	began, inDrill := system.Drill(v)
	// A drill pauses all the work that a restore holds back, so in a drill only the full list names that work.
	if !inDrill || listItems {
		paused = system.HeldWork(v, listItems)
	}
	v.Close()
	if inDrill {
		paused = append(paused, &pb.PausedPart{
			Kind: "drill",
			Problem: "in a drill since " + time.Unix(0, began).UTC().Format(time.RFC3339) +
				": notifications, jobs, connectors, new sales, directory syncs, lent keys, project certificates and changes to stores are paused",
			Advice: "only if this cluster is to serve your users, end the drill: acquired cluster resume",
		})
	}
	for _, service := range n.services {
		if service.Paused != nil {
			paused = append(paused, service.Paused(ctx)...)
		}
	}
	if listItems { // doctor omits a pause that affects nothing yet, but the full list must not
		paused = append(paused, n.keeper.DescribeIdlePause()...)
	}
	return paused
}
