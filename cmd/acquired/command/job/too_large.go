package job

import (
	"context"
	"fmt"
	"io"
	"slices"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// warnIfTooLarge warns if #SBATCH lines have made a job larger than every worker of its queue.
func warnIfTooLarge(ctx context.Context, c *client.Client, spec *pb.JobSpec, id string, notes io.Writer) {
	if isTooLarge(ctx, c, spec, id) {
		fmt.Fprintf(notes, "warning: no worker of the queue is large enough for the #SBATCH lines, so job %s waits until a larger one joins; to run it now, cancel it, and submit it with --cores, --memory, --gpus or --ignore-sbatch\n", id)
	}
}

// isTooLarge reports whether a submitted job is larger than every worker of its queue. If a lookup fails, it reports
// false instead of an error, because the job has been submitted either way.
func isTooLarge(ctx context.Context, c *client.Client, spec *pb.JobSpec, id string) bool {
	why, err := c.Job.Why(ctx, &pb.WhyJobRequest{Id: id})
	if err != nil || why.State == "running" || why.State == "ended" {
		return false
	}
	if why.Reason == "size" {
		return true
	}
	// The Why call reports only the first obstacle, such as a dependency, so also compare the sizes directly.
	listed, err := c.Job.Workers(ctx, &pb.WorkersRequest{Queue: spec.Queue, Limit: 1000})
	if err != nil || listed.Cursor != "" || len(listed.Workers) == 0 {
		return false
	}
	return !slices.ContainsFunc(listed.Workers, func(w *pb.WorkerDescription) bool { return fitsInto(spec.Size, w.Size) })
}

func fitsInto(job, worker *pb.JobSize) bool {
	return job.GetCoreThousandths() <= worker.GetCoreThousandths() &&
		job.GetMemoryMib() <= worker.GetMemoryMib() &&
		job.GetGpus() <= worker.GetGpus()
}
