package job

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/jobspec"
)

// reasonTimeout is the reason of a job that failed at its time limit.
const reasonTimeout = "timeout"

// withResubmission adds --time and --memory to retry. They need a new job, because a job's limits determine
// its reservation and its place in the queue.
func withResubmission(g *cli.Globals, s *selection, cmd *cobra.Command) *cobra.Command {
	var limit time.Duration
	var memory string
	flags := cmd.Flags()
	cli.DurationVar(flags, &limit, "time", 0, "submit a new job with this time limit, such as 90m, 2d or 01:30:00")
	flags.StringVar(&memory, "memory", "", "submit a new job with this much memory, such as 512M or 4G")
	argtype.DeclareFlag(flags, "memory", argtype.Quantity)
	retry := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if !flags.Changed("time") && !flags.Changed("memory") {
			return retry(cmd, args)
		}
		if flags.Changed("time") && (limit <= 0 || limit%time.Second != 0) {
			return cli.Usage("--time %s is not a positive, whole number of seconds", limit)
		}
		limits := jobspec.Limits{Seconds: uint64(limit / time.Second)}
		if flags.Changed("memory") {
			if limits.MemoryMiB, err = ParseMebibytes("memory", memory); err != nil {
				return err
			}
			if limits.MemoryMiB == 0 {
				return cli.Usage("--memory %q is less than 1 MiB", memory)
			}
		}
		if err := s.check(args); err != nil {
			return err
		}
		once := cli.RequestFlag{ID: flags.Lookup("request-id").Value.String()}
		return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
			chosen, err := s.jobsToRetry(ctx, c, args)
			if err != nil {
				return nil, err
			}
			return resubmit(ctx, c, chosen, limits, &once)
		})
	}
	return cmd
}

// resubmit submits a job, or some tasks of one array, again.
func resubmit(ctx context.Context, c *client.Client, chosen []*pb.JobDescription, limits jobspec.Limits, once *cli.RequestFlag) (cli.Shape, error) {
	id, tasks, err := originOf(chosen)
	if err != nil {
		return nil, err
	}
	old, err := c.Job.Show(ctx, &pb.ShowJobRequest{Id: id})
	if err != nil {
		return nil, err
	}
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	if err != nil {
		return nil, err
	}
	if old.Spec == nil || submitterOf(old) != me.Principal { // an admin would run another's script with their own permissions
		return nil, fault.Denied.New("only the submitter of job %s can submit it again with --time or --memory", id)
	}
	spec := jobspec.Repeat(old, tasks, limits)
	res, err := c.Job.Submit(client.WithRequestID(ctx, once.Resolve()), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
	if err != nil {
		return nil, once.Explain(hintPayer(err))
	}
	answer := submitted{SubmitJobsResponse: res}
	what := "job " + id
	if len(tasks) > 0 {
		what = cli.Count(len(tasks), "task") + " of array " + id
	}
	if again := res.Jobs[0]; again.Existing {
		return cli.Say(answer, "Nothing new was submitted: job %s already repeats %s with these limits", again.Id, what), nil
	}
	return cli.Say(answer, "%sIt runs %s again, for up to %s with %s", answer.line(), what, FormatSeconds(spec.TimeLimitSeconds), FormatSize(spec.Size)), nil
}

// originOf returns the one job or array that the chosen jobs belong to, and the numbers of those that are tasks.
func originOf(chosen []*pb.JobDescription) (id string, tasks []uint64, err error) {
	if len(chosen) == 0 {
		return "", nil, fault.Conflict.New("there is nothing to submit again: none of the selected jobs or tasks has failed, expired or been cancelled")
	}
	for _, j := range chosen {
		origin, task, isTask := strings.Cut(cmp.Or(j.Task, j.Id), ":")
		switch {
		case j.State != "ended":
			return "", nil, fault.Conflict.New("job %s is %s, and has not ended", cmp.Or(j.Task, j.Id), j.State)
		case id != "" && id != origin:
			return "", nil, cli.Usage("--time and --memory apply to one job or array at a time, but the selection includes both %s and %s", id, origin)
		case isTask:
			number, err := strconv.ParseUint(task, 10, 64)
			if err != nil {
				return "", nil, err
			}
			tasks = append(tasks, number)
		}
		id = origin
	}
	slices.Sort(tasks)
	return id, slices.Compact(tasks), nil
}
