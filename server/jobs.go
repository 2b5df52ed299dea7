package server

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/command"
	"acquired/fsm/job"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// jobService has the calls of workers for which a node does more than run a command or a query.
type jobService struct {
	pb.UnimplementedJobServer
	node  *Node
	lobby lobby
}

// Take adds to what a worker was given what it is to run: the log has only the ids.
func (s *jobService) Take(ctx context.Context, req *pb.TakeJobsRequest) (*pb.TakeJobsResponse, error) {
	res, err := propose(ctx, s.node, job.Take, req)
	if err != nil {
		return nil, err
	}
	res = proto.CloneOf(res)
	v := s.node.machine.View(command.Caller{})
	defer v.Close()
	job.Fill(v, res)
	return res, nil
}

// Wait answers when there is something for the worker to do, or when it has waited for as long as
// it said.
func (s *jobService) Wait(ctx context.Context, req *pb.WaitForJobsRequest) (*pb.WaitForJobsResponse, error) {
	if _, err := read(ctx, s.node, job.Wait, req); err != nil {
		return nil, err
	}
	ctx, cancel := s.node.whileServing(ctx)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, time.Duration(req.Seconds)*time.Second)
	defer cancel()
	if answer := s.lobby.wait(ctx, s.node, req); answer != nil {
		return answer, nil
	}
	if s.node.serving.Err() != nil {
		return nil, errStopping()
	}
	return &pb.WaitForJobsResponse{}, nil
}

// lobby has the workers that wait at this node.
type lobby struct {
	mu sync.Mutex
	// guests are in the order in which they came.
	guests []*guest
	// called were told of a job and have not come back, with when they are given up.
	called map[uint64]*guest
	// nudge makes the lobby look again; nil when nobody looks.
	nudge func()
	// renewed is when the log was told last who waits.
	renewed time.Time
}

type guest struct {
	request *pb.WaitForJobsRequest
	answer  chan *pb.WaitForJobsResponse
	// given up is when the job that it was told of is offered to another.
	givenUp time.Time
}

const (
	// calledFor is how long a worker that was told of a job has to take it.
	calledFor = time.Second
	// lookInterval is how often a lobby looks when nothing is written.
	lookInterval = time.Second
	// lookShare keeps looks to a part of the time: they take longer when jobs of many sizes
	// wait. No pause is longer than lookInterval.
	lookShare = 10
)

// wait gives the answer for a worker, or nil when ctx ends.
func (l *lobby) wait(ctx context.Context, n *Node, req *pb.WaitForJobsRequest) *pb.WaitForJobsResponse {
	g := &guest{request: req, answer: make(chan *pb.WaitForJobsResponse, 1)}
	l.mu.Lock()
	delete(l.called, req.Worker)
	l.guests = append(l.guests, g)
	if l.nudge == nil {
		l.nudge = func() {}
		n.running.Go(func() { l.watch(n) })
	}
	l.nudge()
	l.mu.Unlock()
	select {
	case answer := <-g.answer:
		return answer
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.guests = slices.DeleteFunc(l.guests, func(other *guest) bool { return other == g })
	return nil
}

// watch looks after each entry of the log, as long as somebody waits.
func (l *lobby) watch(n *Node) {
	for {
		ctx, cancel := context.WithTimeout(n.life, lookInterval)
		l.mu.Lock()
		l.nudge = cancel
		if len(l.guests) == 0 || n.life.Err() != nil {
			l.nudge = nil
			l.mu.Unlock()
			cancel()
			return
		}
		v := n.machine.View(command.Caller{})
		index, began, took := v.Index, time.Now(), time.Duration(0)
		if !job.Calm(v) {
			l.look(v, began)
			took = time.Since(began)
		}
		if began.Sub(l.renewed) >= renewInterval {
			l.renewed = began
			l.renew(n, v)
		}
		v.Close()
		l.mu.Unlock()
		_ = n.applied.wait(ctx, index+1)
		cancel()
		time.Sleep(min(lookShare*took, lookInterval) - time.Since(began))
	}
}

// renew tells the log who waits: they need not say so themselves.
func (l *lobby) renew(n *Node, v *command.Reading) {
	var waiting []uint64
	for _, g := range l.guests {
		waiting = append(waiting, g.request.Worker)
	}
	req := job.RenewalOf(v, waiting)
	if len(req.Beats) == 0 {
		return
	}
	n.running.Go(func() {
		ctx, cancel := context.WithTimeout(n.life, renewInterval)
		defer cancel()
		if err := n.record(ctx, job.Renew.Name, req); err != nil {
			n.log.LogAttrs(ctx, slog.LevelDebug, "leases of waiting workers were not renewed", slog.Any("error", err))
		}
	})
}

// look answers those who are to act.
func (l *lobby) look(v *command.Reading, now time.Time) {
	var all []job.Guest
	for worker, g := range l.called {
		if g.givenUp.Before(now) {
			delete(l.called, worker)
			continue
		}
		all = append(all, job.Guest{Request: g.request, Called: true})
	}
	called := len(all)
	for _, g := range l.guests {
		all = append(all, job.Guest{Request: g.request})
	}
	answers := job.Call(v, all)[called:]
	var waiting []*guest
	for i, g := range l.guests {
		if answers[i] == nil {
			waiting = append(waiting, g)
			continue
		}
		if answers[i].Ready {
			if l.called == nil {
				l.called = make(map[uint64]*guest)
			}
			g.givenUp = now.Add(calledFor)
			l.called[g.request.Worker] = g
		}
		g.answer <- answers[i]
	}
	l.guests = waiting
}

// leases has what workers told this node while it leads.
type leases struct {
	mu    sync.Mutex
	beats map[uint64][]uint64 // the tokens of each worker
	// sent is when they were handed to the log last; zero is not in this term.
	sent time.Time
}

// renewInterval is how often the log learns which workers are there.
const renewInterval = 2 * time.Second

// Beat hands what a worker says to the log, with that of the others.
func (s *jobService) Beat(ctx context.Context, req *pb.BeatRequest) (*pb.BeatResponse, error) {
	res, err := ask(ctx, s.node, job.Beat, req)
	if err != nil {
		return nil, err
	}
	held := heldTokens(req.Tokens, res.Lost)
	l := &s.node.leases
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.beats == nil {
		l.beats = make(map[uint64][]uint64)
	}
	l.beats[req.Worker] = held
	return res, nil
}

// heldTokens gives each token that is not lost, once. So job.MaxRuns bounds a renewal, whatever
// workers send.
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

// begin forgets what was told in another term.
func (l *leases) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.beats, l.sent = nil, time.Time{}
}

// renewal gives what the log is to learn now; nil is nothing.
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

// keepLeases renews the leases of workers, and ends those of workers that were silent.
func (n *Node) keepLeases(ctx context.Context) {
	v := n.machine.View(command.Caller{})
	some := job.HasWorkers(v)
	v.Close()
	if !some {
		return
	}
	req := n.leases.renewal(time.Now())
	if req == nil {
		return
	}
	body, err := proto.Marshal(req)
	if err == nil {
		_, err = n.apply(&statev1.Entry{Commands: []*statev1.Command{{
			Name: job.Renew.Name, Caller: &statev1.Caller{Principal: string(command.System)}, Body: body,
		}}})
	}
	if err != nil && ctx.Err() == nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "leases of workers were not renewed", slog.Any("error", err))
	}
}

// jobMetrics are those of jobs.
type jobMetrics struct {
	node   *Node
	capped prometheus.Counter
}

func newJobMetrics(n *Node) jobMetrics {
	return jobMetrics{n, prometheus.NewCounter(prometheus.CounterOpts{
		Name: "acquired_job_runs_capped_total", Help: "Runs in applied log entries that were paid for less time than their workers said.",
	})}
}

// applied counts a run that was completed.
func (c jobMetrics) applied(r fsm.Result) {
	if res, ok := r.Response.(*pb.CompleteJobResponse); ok && res.GetCapped() && !res.Existing {
		c.capped.Inc()
	}
}

var jobsByState = prometheus.NewDesc("acquired_jobs", "Jobs of all queues by state.", []string{"state"}, nil)

// Describe implements prometheus.Collector.
func (c jobMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- jobsByState
	c.capped.Describe(to)
}

// Collect implements prometheus.Collector.
func (c jobMetrics) Collect(to chan<- prometheus.Metric) {
	c.capped.Collect(to)
	v := c.node.machine.View(command.Caller{})
	defer v.Close()
	for state, n := range job.Count(v) {
		to <- prometheus.MustNewConstMetric(jobsByState, prometheus.GaugeValue, float64(n), state)
	}
}
