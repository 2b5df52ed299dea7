package workload

import (
	"context"
	"fmt"
	"maps"

	"acquired/jepsen/internal/history"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const queue = "/queue/jobs"

// jobs submits, takes, requeues and completes jobs, also with outdated fencing tokens. The lease of
// the worker outlasts the run, so the model needs no clock.
func jobs() Workload {
	var (
		worker uint64
		taken  pool[*pb.TakenJob]
	)
	size := &pb.JobSize{CoreThousandths: 1000}
	return Workload{
		Name:  "jobs",
		Model: &jobsModel{ready: map[string]bool{}, running: map[string]uint64{}, ended: map[string]uint64{}},
		Setup: func(ctx context.Context, p *Process) error {
			c := pb.NewJobClient(p)
			if _, err := c.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
				return err
			}
			res, err := c.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 1e8}, LeaseSeconds: 7 * 24 * 3600})
			worker = res.GetWorker()
			return err
		},
		Write: func(ctx context.Context, p *Process) {
			c := pb.NewJobClient(p)
			switch choice := p.IntN(10); {
			case choice < 2:
				_, _ = c.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Payload: []byte("x"), Size: size}}})
			case choice < 5:
				res, _ := c.Take(ctx, &pb.TakeJobsRequest{Worker: worker, Free: size})
				for _, job := range res.GetJobs() {
					taken.add(job)
				}
			case choice < 6:
				if job, ok := taken.pick(p.Rand, 0); ok {
					_, _ = c.Requeue(ctx, &pb.RequeueJobsRequest{Ids: []string{job.Id}})
				}
			default:
				if job, ok := taken.pick(p.Rand, 0.7); ok {
					_, _ = c.Complete(ctx, &pb.CompleteJobRequest{Id: job.Id, Token: job.Token})
				}
			}
		},
		Read: func(ctx context.Context, p *Process) {
			_, _ = pb.NewJobClient(p).Queues(ctx, &pb.QueuesRequest{Under: queue})
		},
	}
}

type jobsModel struct {
	ready map[string]bool
	// running and ended have the token of each job's newest run.
	running, ended map[string]uint64
	lastToken      uint64
	// restored is set from a restore until the next write, which follows cluster resume. Ready jobs may wait meanwhile.
	restored bool
}

func (m *jobsModel) Clone() history.Model {
	return &jobsModel{maps.Clone(m.ready), maps.Clone(m.running), maps.Clone(m.ended), m.lastToken, m.restored}
}

// Restore implements history.Survivor: fencing tokens keep growing.
func (m *jobsModel) Restore(backup history.Model) history.Model {
	restored := backup.Clone().(*jobsModel)
	restored.lastToken = m.lastToken
	restored.restored = true
	return restored
}

func (m *jobsModel) Step(op *history.Op) error {
	if op.Write() {
		m.restored = false
	}
	switch req := op.Request.(type) {
	case *pb.SubmitJobsRequest:
		submitted := response[pb.SubmitJobsResponse](op).GetJobs()
		for _, job := range submitted {
			m.ready[job.Id] = true
		}
		return expect(op, "jobs submitted", len(submitted), 1)
	case *pb.TakeJobsRequest:
		return m.take(op)
	case *pb.RequeueJobsRequest:
		id := req.Ids[0]
		if _, running := m.running[id]; !running {
			return op.Expect(fault.Conflict, fault.NotFound)
		}
		delete(m.running, id)
		m.ready[id] = true
		return op.Expect()
	case *pb.CompleteJobRequest:
		again := m.ended[req.Id] == req.Token
		if !again && m.running[req.Id] != req.Token {
			return op.Expect(fault.Conflict, fault.NotFound)
		}
		delete(m.running, req.Id)
		m.ended[req.Id] = req.Token
		return expect(op, "completed before", response[pb.CompleteJobResponse](op).GetExisting(), again)
	case *pb.QueuesRequest:
		var got [3]int
		for _, q := range response[pb.QueuesResponse](op).GetQueues() {
			got = [3]int{int(q.Ready), int(q.Running), int(q.Ended)}
			if m.restored {
				got[0] += int(q.Waiting)
			}
		}
		return expect(op, "ready, running and ended", got, [3]int{len(m.ready), len(m.running), len(m.ended)})
	}
	return unexpected(op)
}

func (m *jobsModel) take(op *history.Op) error {
	taken := response[pb.TakeJobsResponse](op).GetJobs()
	if err := expect(op, "jobs taken", len(taken), min(1, len(m.ready))); err != nil || len(taken) == 0 {
		return err
	}
	job := taken[0]
	switch {
	case !m.ready[job.Id]:
		return fmt.Errorf("job %s was not ready", job.Id)
	case job.Token <= m.lastToken:
		return fmt.Errorf("token %d is not above the earlier token %d", job.Token, m.lastToken)
	}
	delete(m.ready, job.Id)
	m.running[job.Id], m.lastToken = job.Token, job.Token
	return nil
}
