package server

import (
	"context"

	"acquired/fsm/core/command"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
	"acquired/server/store"
	"acquired/server/transport/call"
)

// This file implements Resume, which an operator calls after a restore. It releases the work that the restore held
// back, and ends a drill (a restore rehearsal). A cluster that was rebuilt from another cluster's backup can also take
// over from that original: it claims the original's file stores, and raises its own generation number, which makes the
// original's nodes stop serving.

// maxReleaseSteps limits how many log entries Resume waits for while it releases held work. Each entry releases up to
// 1000 items of one kind. The leader releases any remainder in the background.
const maxReleaseSteps = 20

// Resume first checks a requested take-over, so that a refusal changes nothing. It ends the drill before it takes over,
// because claiming a store writes to that store, which a drill forbids.
func (s *clusterService) Resume(ctx context.Context, req *pb.ResumeRequest) (*pb.ResumeResponse, error) {
	if req.Supersede && !req.TakeOver {
		return nil, fault.Invalid.New("the option supersede requires take_over")
	}
	n := s.node
	// A take-over always claims the stores, but raises the generation only if this cluster still awaits its take-over.
	// sitesToReplace is nil unless the generation must be raised.
	sitesToReplace, err := s.checkTakeOver(ctx, req)
	if err != nil {
		return nil, err
	}
	resumed, err := rpc.Propose(ctx, n.rpc, system.Resume, req)
	if err != nil {
		return nil, err
	}
	res := &pb.ResumeResponse{Index: resumed.Index, EndedDrill: resumed.EndedDrill, Released: resumed.Released, Discarded: resumed.Discarded}
	res.ResumedDeletions = n.store.ResumeDeletions(ctx)
	if sitesToReplace != nil {
		if err := n.store.RaiseGeneration(ctx, *sitesToReplace); err != nil {
			return nil, fault.Unserved(fault.Unknown, "the cluster has resumed, but may not have taken over from the original cluster: %v", err)
		}
		res.Generation = n.store.Generation()
	}
	if req.TakeOver {
		n.takeOver(ctx, sitesToReplace, res)
	} else {
		res.Paused = n.pausedParts(ctx, false)
	}
	if n.store.AwaitsTakeOver() {
		res.GenerationWarning = "this cluster was rebuilt, and nothing stops the original from serving too. " +
			"To replace it, run: acquired cluster resume --take-over"
	}
	if len(res.Released) > 0 || len(res.Discarded) > 0 {
		if err := n.store.AdvanceBacklog(ctx, maxReleaseSteps); err != nil {
			return nil, fault.Unserved(fault.Unknown, "the cluster has resumed, but is still releasing the held work (work that was paused until the resume): %v", err)
		}
	}
	return res, nil
}

// checkTakeOver looks for the original cluster, and returns the sites that the request would replace. It returns nil if
// the request will not raise the generation. If the original is still serving, this cluster may be only a rehearsal, so
// the request must then set Supersede.
func (s *clusterService) checkTakeOver(ctx context.Context, req *pb.ResumeRequest) (*store.OtherSites, error) {
	if !req.TakeOver {
		return nil, nil
	}
	view, err := s.node.store.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	site, index := system.SiteOf(view), view.Index
	view.Close()
	if !site.AwaitsTakeOver {
		return nil, nil
	}
	if err := s.mayChange(ctx); err != nil {
		return nil, err
	}
	others, err := s.node.store.FindOriginal(ctx)
	if err != nil {
		return nil, err
	}
	if others.Serving != "" && !req.Supersede {
		call.SetIndex(ctx, index) // so that a client whose first attempt timed out takes this as final
		return nil, fault.Conflict.New("the original cluster is still serving at %s, so nothing was changed. "+
			"To replace it and stop it for good, run: acquired cluster resume --take-over --supersede", others.Serving)
	}
	return &others, nil
}

// takeOver tells the original's nodes to stop, and claims the original's stores. It adds the claimed stores, and any
// failures, to res.
func (n *Node) takeOver(ctx context.Context, sitesToReplace *store.OtherSites, res *pb.ResumeResponse) {
	if serving := n.store.AnnounceTakeOver(ctx, sitesToReplace); serving != "" {
		res.GenerationWarning = "this cluster has taken over, but another is still serving at " + serving +
			", so both accept writes. Stop that cluster's agents"
	}
	for _, service := range n.services {
		if service.TakeOver != nil {
			taken, paused := service.TakeOver(ctx)
			res.TakenOver = append(res.TakenOver, taken...)
			res.Paused = append(res.Paused, paused...)
		}
	}
}
