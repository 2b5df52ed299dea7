package slurm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/billchange"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	corrections "acquired/server/shared/frontend/correction"
)

const (
	// printedRuns is how many runs a table names. JSON has all.
	printedRuns = 20
	// checkedIDs is how many of the given job ids warnOfRest looks up after a correction.
	checkedIDs = 10
)

// correctionRequest is a request to refund or to move jobs.
type correctionRequest interface {
	proto.Message
	GetResource() string
	GetProject() string
	GetUser() string
	GetPartition() string
	GetFromUnixNanos() int64
	GetUntilUnixNanos() int64
}

// correction is the command "refund" or "move".
type correction struct {
	verb cli.Verb
	once cli.RequestFlag
	req  correctionRequest
	// warn returns a warning that only this command has, or "". It may be nil.
	warn func(context.Context, *client.Client, *pb.CorrectSlurmJobsResponse) string
	// These point into req.
	jobs        *[]string
	stepSize    *uint32
	nextStep    *string
	wholeArrays *bool
}

func (x *correction) command(g *cli.Globals) *cobra.Command {
	verb := x.verb
	verb.Use = strings.Replace(verb.Use, " [JOBID...]", "", 1) // a Verb cannot fill a list from arguments
	verb.Hint = cli.HintVisible
	verb.Warning = func(ctx context.Context, c *client.Client, _, res proto.Message) string {
		if x.warn == nil {
			return x.warnOfRest(ctx, c)
		}
		return cmp.Or(x.warn(ctx, c, res.(*pb.CorrectSlurmJobsResponse)), x.warnOfRest(ctx, c))
	}
	cmd := billchange.Correction{Verb: verb, Request: x.req, Send: x.send}.Command(g)
	x.once.Register(cmd.Flags())
	cmd.Flags().BoolVar(x.wholeArrays, "whole-arrays", false, "the id of an array names all its tasks, and not only the one with that JobIDRaw")
	fillAndRun := cmd.RunE
	cmd.Use, cmd.Args = x.verb.Use, cli.Arguments(0, 1000, "at most 1000 JOBIDs")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && !(cmd.Flags().Changed("from") && cmd.Flags().Changed("until")) {
			return cli.HintHelp(cmd, cli.Usage("%s requires either JOBIDs, or both --from and --until", cmd.CommandPath()))
		}
		*x.jobs = args
		return fillAndRun(cmd, nil)
	}
	return cmd
}

func (x *correction) send(ctx context.Context, c *client.Client) (corrections.Response, error) {
	res := &pb.CorrectSlurmJobsResponse{}
	err := c.Invoke(client.WithRequestID(ctx, x.once.Resolve()), x.verb.Method, x.req, res)
	if exceeds(err, "step") {
		return x.inSteps(ctx, c)
	}
	return res, x.once.Explain(cli.HintVisible(err))
}

func exceeds(err error, limit string) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Kind == fault.Exhausted && f.Details["limit"] == limit
}

// inSteps applies a correction that is too large for one request as a series of requests, and returns their combined
// result. It halves the step size whenever a step exceeds the cluster's limit of work.
func (x *correction) inSteps(ctx context.Context, c *client.Client) (*pb.CorrectSlurmJobsResponse, error) {
	total := &pb.CorrectSlurmJobsResponse{}
	*x.stepSize = billchange.FirstStepSize
	for {
		step := &pb.CorrectSlurmJobsResponse{}
		err := c.Invoke(ctx, x.verb.Method, x.req, step)
		if exceeds(err, "work") && *x.stepSize > 1 {
			*x.stepSize /= 2
			continue
		}
		if err != nil {
			return nil, cli.WithHint(err, "earlier steps changed %s; it is safe to run the command again", cli.Count(len(total.Runs), "run"))
		}
		total.Index = step.Index
		total.Runs = append(total.Runs, step.Runs...)
		total.Unchanged = append(total.Unchanged, step.Unchanged...)
		total.Changes = billchange.Merge(total.Changes, step.Changes)
		proto.Merge(total, &pb.CorrectSlurmJobsResponse{Postings: step.Postings, DueChanges: step.DueChanges})
		if step.NextStep == "" {
			return total, nil
		}
		*x.nextStep = step.NextStep
		*x.stepSize = billchange.NextStepSize(*x.stepSize, len(step.Changes))
	}
}

// warnOfRest names an array or a selected job that may still be charged, or returns "". It ignores errors,
// because the correction has succeeded.
func (x *correction) warnOfRest(ctx context.Context, c *client.Client) string {
	ids := *x.jobs
	if len(ids) == 0 {
		ids = []string{""}
	}
	for _, id := range ids[:min(len(ids), checkedIDs)] {
		res, _ := c.Usage.SlurmJobs(ctx, &pb.SlurmJobsRequest{
			Job: id, Resource: x.req.GetResource(), Project: x.req.GetProject(), User: x.req.GetUser(), All: x.req.GetUser() == "",
			Partition: x.req.GetPartition(), FromUnixNanos: x.req.GetFromUnixNanos(), UntilUnixNanos: x.req.GetUntilUnixNanos(), Limit: 100,
		})
		isOtherTask := func(j *pb.SlurmJob) bool {
			name := cmp.Or(j.Task, j.Id)
			return j.Id != id && (strings.HasPrefix(name, id+"_") || strings.HasPrefix(name, id+"+"))
		}
		if !*x.wholeArrays && slices.ContainsFunc(res.GetJobs(), isOtherTask) {
			return "job " + id + " has other tasks, which were not changed: add --whole-arrays to include them"
		}
		if slices.ContainsFunc(res.GetJobs(), func(j *pb.SlurmJob) bool { return j.EndUnixNanos == 0 }) {
			return "some selected jobs, such as " + res.Jobs[0].Id + ", have not ended: repeat this command when they have"
		}
	}
	return ""
}

func printCorrection(changed, unchanged string) func(io.Writer, proto.Message) {
	return func(w io.Writer, answer proto.Message) {
		res := answer.(*pb.CorrectSlurmJobsResponse)
		if len(res.Runs)+len(res.Unchanged) == 0 {
			fmt.Fprintln(w, "No ended job matches, so nothing was changed.")
		}
		if len(res.Unchanged) > 0 {
			fmt.Fprintf(w, "%s: %s\n", unchanged, nameRuns(res.Unchanged))
		}
		if len(res.Runs) > 0 {
			fmt.Fprintf(w, "%s %s: %s\n", changed, cli.Count(len(res.Runs), "run"), nameRuns(res.Runs))
			billchange.Print(w, res.Changes)
		}
	}
}

func nameRuns(runs []string) string {
	if len(runs) > printedRuns {
		return fmt.Sprintf("%s and %d more", nameRuns(runs[:printedRuns]), len(runs)-printedRuns)
	}
	return cli.Printable(strings.Join(runs, ", "))
}
