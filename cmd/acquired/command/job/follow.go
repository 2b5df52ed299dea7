package job

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A job's output reaches the cluster in numbered chunks, called parts. This file polls for new parts and prints them.
// A run is one attempt at a job, so a job that is retried has the output of several runs.

const (
	// pollInterval is the pause between two looks for more output.
	pollInterval = 300 * time.Millisecond
	// followInterval is how often followLogs repeats the Follow call, whose effect lasts two minutes.
	followInterval = 30 * time.Second
)

// ReadParts calls onPart for each part of a job's output whose number is greater than after. With wait, it polls
// until the job has ended, even while the cluster is unavailable. Otherwise it polls only once. It calls read only
// when the job has new parts. If beforePoll is not nil, it is called before each poll.
func ReadParts(ctx context.Context, c *client.Client, id string, after uint64, wait bool,
	beforePoll func() error, read func(after uint64) ([]*pb.JobOutputPart, error), onPart func(*pb.JobOutputPart),
) (*pb.JobDescription, error) {
	poll := func() (j *pb.JobDescription, err error) {
		if beforePoll != nil {
			if err := beforePoll(); err != nil {
				return nil, err
			}
		}
		if j, err = c.Job.Show(ctx, &pb.ShowJobRequest{Id: id}); err != nil {
			return nil, err
		}
		for after < j.Parts {
			parts, err := read(after)
			if err != nil || len(parts) == 0 {
				return j, err
			}
			for _, p := range parts {
				onPart(p)
				after = p.Number
			}
		}
		return j, nil
	}
	for {
		j, err := poll()
		if !wait || err == nil && j.State == "ended" || err != nil && !errors.Is(err, fault.Unavailable) {
			return j, err
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// alreadyPrinted is the answer of a command that has printed a job's output instead.
type alreadyPrinted struct{}

// Table implements cli.Shape.
func (alreadyPrinted) Table(io.Writer) {}

// followLogs prints a job's output until the job has ended, and returns its status. Notes on gaps, on new
// runs and on why the job waits go to notes.
func followLogs(ctx context.Context, c *client.Client, id string, out, notes io.Writer) error {
	explainer := waitExplainer{asked: time.Now()}
	var renewed time.Time
	// run is the run of the last part printed, or 0 before any output. end is the byte offset just past that part.
	var run uint32
	var end uint64
	j, err := ReadParts(ctx, c, id, 0, true, func() (err error) {
		if run == 0 { // later, a note could land in the middle of a line
			explainer.explain(ctx, c, id, notes)
		}
		if time.Since(renewed) > followInterval {
			if _, err = c.Job.Follow(ctx, &pb.FollowJobRequest{Id: id}); err == nil {
				renewed = time.Now()
			}
		}
		return err
	}, func(after uint64) ([]*pb.JobOutputPart, error) {
		res, err := c.Job.Output(ctx, &pb.JobOutputRequest{Id: id, After: after})
		return res.GetParts(), err
	}, func(p *pb.JobOutputPart) {
		if p.Run != run {
			if run, end = p.Run, 0; run > 1 {
				fmt.Fprintf(notes, "==> run %d <==\n", run)
			}
		}
		if p.Offset > end {
			fmt.Fprintf(notes, "[... %d bytes omitted]\n", p.Offset-end)
		}
		_, _ = out.Write(p.Data) // a closed pipe ends the program
		end = p.Offset + uint64(len(p.Data))
	})
	if ctx.Err() != nil && err != nil {
		return cli.WithHint(err, "the job goes on: acquired job show %s", id)
	}
	if err != nil {
		return err
	}
	switch {
	// No part was printed: the job ended before its worker learned that somebody was following it.
	case run == 0:
		printOutput(out, j.Output, j.Tail)
	case run != j.Runs || end < j.OutputBytes:
		fmt.Fprintln(notes, "[... the job ended before all output was sent; this is the end of it]")
		printOutput(out, j.Output, j.Tail)
	default:
		printWorkerNotes(notes, j)
	}
	if err := StatusOf(j); err != nil {
		return err
	}
	fmt.Fprintf(notes, "job %s succeeded\n", j.Id)
	return nil
}
