package jobapi

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/job"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/rpc"
)

// leases holds the heartbeats that this node received as leader.
type leases struct {
	mu    sync.Mutex
	beats map[uint64][]uint64 // the tokens of each worker
	// sent is when the heartbeats were last proposed. It is zero until the first proposal of this term.
	sent time.Time
}

// renewInterval is how often the collected heartbeats are written to the log.
const renewInterval = 2 * time.Second

// Beat queues a worker's heartbeat, to be logged together with those of other workers.
func (a *API) Beat(ctx context.Context, req *pb.BeatRequest) (*pb.BeatResponse, error) {
	res, err := rpc.ReadLocal(ctx, a.server, job.Beat, req)
	if err != nil {
		return nil, err
	}
	held := heldTokens(req.Tokens, res.Lost)
	l := &a.leases
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.beats == nil {
		l.beats = make(map[uint64][]uint64)
	}
	l.beats[req.Worker] = held
	return res, nil
}

// heldTokens returns the lease tokens in sent that are not lost, without duplicates. A renewal therefore has at most
// job.MaxRuns tokens, whatever workers send.
func heldTokens(sent, lost []uint64) (held []uint64) {
	skip := make(map[uint64]bool, len(sent))
	for _, token := range lost {
		skip[token] = true
	}
	for _, token := range sent {
		if !skip[token] {
			held, skip[token] = append(held, token), true
		}
	}
	return held
}

// begin discards the heartbeats of an earlier term.
func (l *leases) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.beats, l.sent = nil, time.Time{}
}

// renewal returns the lease renewal to propose now, or nil.
func (l *leases) renewal(now time.Time) *statev1.RenewLeasesRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.sent) < renewInterval {
		return nil
	}
	req := &statev1.RenewLeasesRequest{}
	if !l.sent.IsZero() {
		req.ElapsedNanos = uint64(now.Sub(l.sent))
	}
	for worker, tokens := range l.beats {
		req.Beats = append(req.Beats, &statev1.WorkerBeat{Worker: worker, Tokens: tokens})
	}
	l.beats, l.sent = nil, now
	return req
}

// renewLeases renews the leases of workers, and ends those of workers that were silent.
func (a *API) renewLeases(ctx context.Context) {
	v := a.server.View(command.Caller{})
	some := job.HasWorkers(v)
	v.Close()
	if !some {
		return
	}
	req := a.leases.renewal(time.Now())
	if req == nil {
		return
	}
	if err := a.server.ProposeSystem(job.Renew.Name, req); err != nil && ctx.Err() == nil {
		a.server.Log.LogAttrs(ctx, slog.LevelWarn, "leases of workers were not renewed", slog.Any("error", err))
	}
}
