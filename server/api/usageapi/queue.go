package usageapi

import (
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file keeps the latest job queue of each resource in the leader's memory. A connector (the agent that manages a
// scheduler such as Slurm) sends each report of its queue in numbered parts.

const (
	// maxQueueJobs is the most jobs in one report.
	maxQueueJobs = 200_000
	// maxQueueBytes bounds the memory of all reports, with jobOverhead for each job besides its texts.
	maxQueueBytes = 512 << 20
	jobOverhead   = 300
	// A report is marked as stale after staleAfter, and dropped after dropAfter.
	staleAfter = 2 * time.Minute
	dropAfter  = time.Hour
)

// report is a connector's queue, or the parts of it that have arrived.
type report struct {
	billing.Queue
	connector string
	parts     uint32
	bytes     int
	// received is when the first part arrived, by this node's clock.
	received time.Time
}

// queues holds the reports by the unique id (NodeID) of their resource. A complete report never changes.
type queues struct {
	mu                 sync.Mutex
	complete, arriving map[uint64]*report
}

func newQueues() *queues {
	return &queues{complete: make(map[uint64]*report), arriving: make(map[uint64]*report)}
}

// add stores a part of a report. It ignores a duplicate part, and a late part of an older report.
func (q *queues) add(resource, index uint64, part *pb.ReportQueueRequest, now time.Time) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.complete[resource].has(part, now) || q.arriving[resource].has(part, now) {
		return nil
	}
	if part.Part == 0 {
		q.arriving[resource] = &report{Queue: billing.Queue{Index: index, Read: part.ReadUnixNanos}, connector: part.Connector, received: now}
	}
	r := q.arriving[resource]
	if r == nil || r.connector != part.Connector || r.Read != part.ReadUnixNanos || r.parts != part.Part {
		return fault.Conflict.New("part %d of the report arrived without the earlier parts, possibly after a leader change: send the whole report again", part.Part)
	}
	r.parts++
	r.bytes += proto.Size(part) + jobOverhead*len(part.Jobs)
	r.Jobs = append(r.Jobs, part.Jobs...)
	if err := q.checkLimits(r); err != nil {
		delete(q.arriving, resource)
		return err
	}
	if part.Last {
		slices.SortStableFunc(r.Jobs, billing.CompareQueued)
		r.Jobs = slices.CompactFunc(r.Jobs, func(a, b *pb.QueuedJob) bool { return billing.CompareQueued(a, b) == 0 })
		r.Omitted = part.Omitted
		q.complete[resource] = r
		delete(q.arriving, resource)
	}
	return nil
}

// has reports whether the part is already in the report, or belongs to an older report. The comparison of read times
// is trusted only for a short while, because the connector's clock may have been set back.
func (r *report) has(part *pb.ReportQueueRequest, now time.Time) bool {
	if r == nil || r.connector != part.Connector || now.Sub(r.received) > staleAfter/2 {
		return false
	}
	return part.ReadUnixNanos < r.Read || part.ReadUnixNanos == r.Read && part.Part < r.parts
}

func (q *queues) checkLimits(r *report) error {
	if len(r.Jobs) > maxQueueJobs {
		return fault.Exhausted.New(`the queue report has more than %d jobs: leave out the rest, and give their number in the field "omitted"`, maxQueueJobs)
	}
	total := 0
	for _, reports := range []map[uint64]*report{q.complete, q.arriving} {
		for _, one := range reports {
			total += one.bytes
		}
	}
	if total > maxQueueBytes {
		return fault.Exhausted.New("cannot store the queue report: the queues of all resources would exceed the memory limit of %d MiB", maxQueueBytes>>20)
	}
	return nil
}

// get returns the queue of a resource, or nil.
func (q *queues) get(resource uint64, now time.Time) *billing.Queue {
	q.mu.Lock()
	defer q.mu.Unlock()
	r := q.complete[resource]
	if r == nil || now.Sub(r.received) > dropAfter {
		return nil
	}
	queue := r.Queue
	queue.Stale = now.Sub(r.received) > staleAfter
	return &queue
}

// dropBefore deletes the reports that were received before a time.
func (q *queues) dropBefore(limit time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, reports := range []map[uint64]*report{q.complete, q.arriving} {
		for resource, r := range reports {
			if r.received.Before(limit) {
				delete(reports, resource)
			}
		}
	}
}
