package billing

import (
	"acquired/fsm/billing/internal/slurm"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// A connector is the process that links a Slurm cluster to a resource, and reports Slurm's queue of jobs.

// SlurmJobs returns the query that lists Slurm jobs. queueOf returns the queue of the resource with a
// node id, or nil.
func SlurmJobs(queueOf func(resource uint64) *Queue) command.Query[*pb.SlurmJobsRequest, *pb.SlurmJobsResponse] {
	return slurm.SlurmJobs(func(resource uint64) *slurm.Queue { return (*slurm.Queue)(queueOf(resource)) })
}

// Queue is the last complete report of a resource's connector.
type Queue struct {
	// Index is the log index at which the report began. The jobs have the paths that their projects had at that index.
	Index uint64
	// Read is when the connector read the queue.
	Read    int64
	Stale   bool
	Omitted uint64
	// Jobs are in the order of CompareQueued.
	Jobs []*pb.QueuedJob
}

// CompareQueued orders the jobs of a queue, the newest first.
func CompareQueued(a, b *pb.QueuedJob) int {
	return slurm.CompareQueued(a, b)
}

// CheckQueueReport returns a query that checks one part of a connector's report. The part must be valid, and come from
// the connector that holds the resource's lease. If so, the query calls accepted with the resource's node id.
func CheckQueueReport(accepted func(resource, index uint64)) command.Query[*pb.ReportQueueRequest, *pb.ReportQueueResponse] {
	return slurm.CheckQueueReport(accepted)
}
