package jobapi

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/job"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// This file implements long polling for workers. While any worker waits, one goroutine checks the state whenever
// something that it has read is written, and wakes the workers that have a job to take or to stop. Waking a worker to
// take a job is "calling" it.

// workerWaitList has the workers that wait at this node.
type workerWaitList struct {
	mu sync.Mutex
	// workers are the waiting workers, in order of arrival.
	workers []*waitingWorker
	// called holds the workers that were offered a job and have not called Wait again, by worker id.
	called map[uint64]*waitingWorker
	// changes wakes the watch goroutine. It is nil while that goroutine is not running.
	changes *rpc.Subscription
	// renewed is when the leases of waiting workers were last renewed.
	renewed time.Time
}

type waitingWorker struct {
	request *pb.WaitForJobsRequest
	answer  chan *pb.WaitForJobsResponse
	// restored is the index of the last restore when the worker was last found in the state.
	restored uint64
	// givenUp is when the job that was offered to this worker is offered to another worker.
	givenUp time.Time
}

const (
	// calledFor is how long a worker has to take a job that it was offered.
	calledFor = time.Second
	// lookInterval is how often watch checks the state when nothing that it has read is written.
	lookInterval = time.Second
	// lookShare limits watch to about a tenth of the time, because a check is slow when jobs of many sizes are
	// waiting. The pause between checks is never longer than lookInterval.
	lookShare = 10
)

// wait returns the answer for a worker, or nil when ctx ends.
func (l *workerWaitList) wait(ctx context.Context, a *API, req *pb.WaitForJobsRequest, restored uint64) *pb.WaitForJobsResponse {
	g := &waitingWorker{request: req, restored: restored, answer: make(chan *pb.WaitForJobsResponse, 1)}
	l.mu.Lock()
	delete(l.called, req.Worker)
	l.workers = append(l.workers, g)
	if l.changes == nil {
		changes := a.server.Subscribe()
		l.changes = changes
		a.server.Go(func() { l.watch(a, changes) })
	} else {
		l.changes.Wake()
	}
	l.mu.Unlock()
	select {
	case answer := <-g.answer:
		return answer
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.workers = slices.DeleteFunc(l.workers, func(other *waitingWorker) bool { return other == g })
	return nil
}

// watch checks the state after each change, while any worker is waiting.
func (l *workerWaitList) watch(a *API, changes *rpc.Subscription) {
	defer changes.Close()
	for {
		l.mu.Lock()
		if len(l.workers) == 0 || a.server.Life().Err() != nil {
			l.changes = nil
			l.mu.Unlock()
			return
		}
		began, took := time.Now(), time.Duration(0)
		changes.Read(func(v *command.ReadView) {
			l.wakeAfterRestore(v)
			if !job.Calm(v) {
				l.look(v, began)
				took = time.Since(began)
			}
		})
		if began.Sub(l.renewed) >= renewInterval {
			l.renewed = began
			l.renew(a)
		}
		next := l.nextLook(began)
		l.mu.Unlock()
		changes.Wait(a.server.Life(), time.Until(next))
		time.Sleep(min(lookShare*took, lookInterval) - time.Since(began))
	}
}

// wakeAfterRestore ends the waits that began before the latest restore. The workers then call Wait again, which tells
// a worker if the restored state does not know it.
func (l *workerWaitList) wakeAfterRestore(v *command.ReadView) {
	last, ok := system.LastRestore(v)
	if !ok {
		return
	}
	l.workers = slices.DeleteFunc(l.workers, func(g *waitingWorker) bool {
		if g.restored == last.Index {
			return false
		}
		g.answer <- &pb.WaitForJobsResponse{}
		return true
	})
}

// nextLook returns when to check the state again if nothing is written: after lookInterval, or when an offer expires.
func (l *workerWaitList) nextLook(last time.Time) time.Time {
	next := last.Add(lookInterval)
	for _, g := range l.called {
		if g.givenUp.After(last) && g.givenUp.Before(next) {
			next = g.givenUp
		}
	}
	return next
}

// renew renews the leases of waiting workers, so that they need not send heartbeats.
func (l *workerWaitList) renew(a *API) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	var waiting []uint64
	for _, g := range l.workers {
		waiting = append(waiting, g.request.Worker)
	}
	req := job.RenewalOf(v, waiting)
	if len(req.Beats) == 0 {
		return
	}
	a.server.Go(func() {
		ctx, cancel := context.WithTimeout(a.server.Life(), renewInterval)
		defer cancel()
		if err := a.server.ForwardSystem(call.InBackground(ctx), job.Renew.Name, req); err != nil {
			a.server.Log.LogAttrs(ctx, slog.LevelDebug, "leases of waiting workers were not renewed", slog.Any("error", err))
		}
	})
}

// look wakes the workers that have a job to take or stop.
func (l *workerWaitList) look(v *command.ReadView, now time.Time) {
	var all []job.Guest
	for worker, g := range l.called {
		if !g.givenUp.After(now) {
			delete(l.called, worker)
			continue
		}
		all = append(all, job.Guest{Request: g.request, Called: true})
	}
	called := len(all)
	for _, g := range l.workers {
		all = append(all, job.Guest{Request: g.request})
	}
	answers := job.Call(v, all)[called:]
	var waiting []*waitingWorker
	for i, g := range l.workers {
		if answers[i] == nil {
			waiting = append(waiting, g)
			continue
		}
		if answers[i].Ready {
			if l.called == nil {
				l.called = make(map[uint64]*waitingWorker)
			}
			g.givenUp = now.Add(calledFor)
			l.called[g.request.Worker] = g
		}
		g.answer <- answers[i]
	}
	l.workers = waiting
}
