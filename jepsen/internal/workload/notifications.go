package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"

	"acquired/jepsen/internal/history"
	"acquired/jepsen/internal/testbed"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const notifyingQueue = "/queue/notifying"

// notifications submits and cancels jobs that notify a webhook in the runner. When the run is over,
// the webhook must have heard of every job that ended.
func notifications() Workload {
	var (
		in        = &inbox{received: map[string]int{}, cancelled: map[string]bool{}}
		submitted pool[notifyingJob]
	)
	return Workload{
		Name:  "notifications",
		Model: &notificationsModel{open: map[string]bool{}},
		Setup: func(ctx context.Context, p *Process) error {
			if _, err := pb.NewJobClient(p).CreateQueue(ctx, &pb.CreateQueueRequest{Path: notifyingQueue}); err != nil {
				return err
			}
			return in.listen()
		},
		Write: func(ctx context.Context, p *Process) {
			c := pb.NewJobClient(p)
			if job, ok := submitted.pick(p.Rand, 1); ok {
				in.noteCancelled(job.name)
				_, _ = c.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{job.id}})
				return
			}
			spec := &pb.JobSpec{Queue: notifyingQueue, Name: p.Name(), Payload: []byte("x"), Notify: in.subscribe(ctx, p)}
			if res, err := c.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}); err == nil && spec.Notify {
				submitted.add(notifyingJob{res.Jobs[0].Id, spec.Name})
			}
		},
		Read: func(ctx context.Context, p *Process) {
			_, _ = pb.NewJobClient(p).Queues(ctx, &pb.QueuesRequest{Under: notifyingQueue})
		},
		Audit: in.audit,
	}
}

type notifyingJob struct{ id, name string }

// inbox is the webhook. It knows jobs by name.
type inbox struct {
	url        string
	subscribed atomic.Bool

	mu        sync.Mutex
	calls     int
	received  map[string]int
	cancelled map[string]bool
}

// listen serves the webhook until the runner exits.
func (in *inbox) listen() error {
	listener, err := net.Listen("tcp", net.JoinHostPort(testbed.ClientAddress(), "0"))
	if err != nil {
		return err
	}
	in.url = "http://" + listener.Addr().String()
	go http.Serve(listener, in)
	return nil
}

func (in *inbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event struct {
		Data struct{ Details struct{ Name string } }
	}
	err := json.NewDecoder(r.Body).Decode(&event)
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.calls++; err != nil || in.calls%10 == 0 {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	in.received[event.Data.Details.Name]++
}

// subscribe reports whether the webhook is configured, and tries to if not. A run may begin on a
// release without notifications, so the attempts are no part of the history.
func (in *inbox) subscribe(ctx context.Context, p *Process) bool {
	if !in.subscribed.Load() {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		_, err := pb.NewNotifyClient(p.load.conns[operator][p.node]).PutWebhook(ctx, &pb.PutWebhookRequest{Name: "inbox", Url: in.url, Events: []string{"job"}})
		in.subscribed.CompareAndSwap(false, err == nil)
	}
	return in.subscribed.Load()
}

func (in *inbox) noteCancelled(name string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.cancelled[name] = true
}

// audit waits until the webhook's messages match the jobs that have ended.
func (in *inbox) audit(ctx context.Context, p *Process) error {
	if !in.subscribed.Load() {
		return errors.New("the webhook could never be configured")
	}
	var ended []string
	c := pb.NewJobClient(p.load.conns[operator][p.node])
	for req := (&pb.JobsRequest{Queue: notifyingQueue, State: "ended", Limit: 1000}); ; {
		res, err := c.List(metadata.AppendToOutgoingContext(ctx, "acquired-read", "latest"), req)
		if err != nil {
			return err
		}
		for _, job := range res.Jobs {
			ended = append(ended, job.Name)
		}
		if req.Cursor = res.Cursor; req.Cursor == "" {
			break
		}
	}
	for {
		err := in.check(ended)
		if err == nil {
			fmt.Printf("notifications: all of %d ended jobs were reported\n", len(ended))
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func (in *inbox) check(ended []string) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, name := range ended {
		if in.received[name] == 0 {
			return fmt.Errorf("job %s has ended, and the webhook got no message", name)
		}
	}
	for name := range in.received {
		if !in.cancelled[name] {
			return fmt.Errorf("the webhook got a message about job %q, which nobody cancelled", name)
		}
	}
	return nil
}

type notificationsModel struct {
	open  map[string]bool
	ended uint64
}

func (m *notificationsModel) Clone() history.Model {
	return &notificationsModel{maps.Clone(m.open), m.ended}
}

func (m *notificationsModel) Step(op *history.Op) error {
	switch req := op.Request.(type) {
	case *pb.SubmitJobsRequest:
		for _, job := range response[pb.SubmitJobsResponse](op).GetJobs() {
			m.open[job.Id] = true
		}
		return op.Expect()
	case *pb.CancelJobsRequest:
		if !m.open[req.Ids[0]] { // a restore undid its submission
			return op.Expect(fault.NotFound)
		}
		delete(m.open, req.Ids[0])
		m.ended++
		return op.Expect()
	case *pb.QueuesRequest:
		var ended uint64
		for _, q := range response[pb.QueuesResponse](op).GetQueues() {
			ended += q.Ended
		}
		return expect(op, "ended jobs", ended, m.ended)
	}
	return unexpected(op)
}
