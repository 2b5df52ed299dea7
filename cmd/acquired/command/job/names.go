package job

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/jobspec"
)

// Commands accept a job's name in place of its id, and this file resolves such names. A name is unique among one
// user's jobs. A script that names itself with #SBATCH can be submitted repeatedly, so later submissions get a suffix
// and keep the script's name in a tag. Jobs that share a name in this way are called namesakes.

// scriptNameTag is the tag that holds a job's name as the script gave it, without any suffix.
const scriptNameTag = jobspec.NameTag

var namedTask = regexp.MustCompile(`^(.+)(:\d+)$`)

// isID reports whether text is empty or consists only of digits, dots and colons, as in 81234.2:7. The cluster checks
// the exact form of an id.
func isID(text string) bool { return strings.Trim(text, "0123456789.:") == "" }

// resolveName returns the job id for name, which is an id, the name of one of the caller's jobs, or NAME:TASK. If
// several jobs share the name, it returns the one that was submitted last.
func resolveName(ctx context.Context, c *client.Client, name string) (string, error) {
	if isID(name) {
		return name, nil
	}
	var latest *pb.JobDescription
	for _, req := range []*pb.JobsRequest{{Name: name, Limit: 1}, {Tag: scriptNameTag + "=" + name, Limit: 1}} {
		found, err := c.Job.List(ctx, req)
		if err != nil {
			return "", err
		}
		if len(found.Jobs) > 0 && found.Jobs[0].SubmittedUnixNanos >= latest.GetSubmittedUnixNanos() {
			latest = found.Jobs[0]
		}
	}
	if latest != nil {
		return latest.Id, nil
	}
	if m := namedTask.FindStringSubmatch(name); m != nil {
		return resolveTask(ctx, c, m[1], m[2])
	}
	return "", cli.WithHint(fault.NotFound.New("you have no job named %q", name), "acquired job list")
}

// resolveTask returns the id of a task, given the name of its array and a suffix such as ":7". "job retry" with
// --time or --memory creates a new array that takes over the name but may contain only some of the tasks. For any
// other task, the error explains how to address the earlier array.
func resolveTask(ctx context.Context, c *client.Client, name, suffix string) (string, error) {
	id, err := resolveName(ctx, c, name)
	if err != nil {
		return "", err
	}
	array, err := c.Job.Show(ctx, &pb.ShowJobRequest{Id: id})
	if err != nil {
		return "", err
	}
	list, _ := jobspec.SplitArray(array.GetSpec().GetArray())
	task, err := strconv.ParseUint(suffix[1:], 10, 64)
	if err != nil || list == "" || jobspec.HasTask(list, task) {
		return id + suffix, nil // the cluster explains any other mistake
	}
	missing := fault.NotFound.New("%q means job %s, which has no task %d: its tasks are %s", name, id, task, list).With("job", id+suffix)
	return "", cli.WithHint(missing, "for a task of an earlier array, use ID%s with the id from: acquired job list", suffix)
}

// resolveNames is resolveName for a command that is about several jobs. A script's name also stands for
// its earlier submissions that have not ended.
func resolveNames(ctx context.Context, c *client.Client, names []string) (ids []string, err error) {
	for _, name := range names {
		latest, err := resolveName(ctx, c, name)
		if err != nil {
			return nil, err
		}
		if latest != name {
			namesakes, err := listAll(ctx, c, &pb.JobsRequest{Tag: scriptNameTag + "=" + name})
			if err != nil {
				return nil, err
			}
			for _, j := range namesakes {
				if j.State != "ended" && j.Id != latest {
					ids = append(ids, j.Id)
				}
			}
		}
		ids = append(ids, latest)
	}
	return ids, nil
}

// acceptJobName lets a command about a job's money take a name, if only one of the caller's jobs has it.
func acceptJobName(g *cli.Globals, cmd *cobra.Command) *cobra.Command {
	cli.Check(cmd, func(cmd *cobra.Command, args []string) error {
		if isID(args[0]) {
			return nil
		}
		if cmd.Flags().Changed("request-id") {
			return cli.WithHint(cli.Usage("--request-id requires the job's id: by the time of a retry, the name %q could mean another job", args[0]), "acquired job list")
		}
		c, err := g.Connect(cmd.Context())
		if err != nil {
			return err
		}
		defer c.Close()
		if err := refuseNamesakes(cmd.Context(), c, namedTask.ReplaceAllString(args[0], "$1")); err != nil {
			return err
		}
		args[0], err = resolveName(cmd.Context(), c, args[0])
		return err
	})
	return cmd
}

// refuseNamesakes returns an error that lists the latest jobs with a name, if there are several.
func refuseNamesakes(ctx context.Context, c *client.Client, name string) error {
	var ids []string
	for _, req := range []*pb.JobsRequest{{Tag: scriptNameTag + "=" + name, Limit: 20}, {Name: name, Limit: 1}} {
		found, err := c.Job.List(ctx, req)
		if err != nil {
			return err
		}
		for _, j := range found.Jobs {
			if !slices.Contains(ids, j.Id) {
				ids = append(ids, j.Id)
			}
		}
	}
	if len(ids) > 1 {
		return cli.WithHint(fault.Conflict.New("%q is ambiguous: it could be job %s", name, strings.Join(ids, " or ")), "use the job's id")
	}
	return nil
}

// oneJobCommand completes a command that reads one job, given by id or name.
func oneJobCommand(g *cli.Globals, cmd *cobra.Command, read func(context.Context, *client.Client, string) (cli.Shape, error)) *cobra.Command {
	cmd.Args = cli.Arguments(1, 1, "ID")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
			id, err := resolveName(ctx, c, args[0])
			if err != nil {
				return nil, err
			}
			answer, err := read(ctx, c, id)
			return answer, cli.HintRead(err)
		})
	}
	return cmd
}

// resolveDependencies replaces the names in a job's dependencies by ids.
func resolveDependencies(ctx context.Context, c *client.Client, spec *pb.JobSpec) error {
	var resolved []*pb.JobDependency
	for _, d := range spec.After {
		ids, err := resolveNames(ctx, c, []string{d.Job})
		if err != nil {
			return err
		}
		for _, id := range ids {
			resolved = append(resolved, &pb.JobDependency{Job: id, When: d.When})
		}
	}
	spec.After = resolved
	return nil
}

// submitNamed submits a job, and handles the case that its name is already taken. A name from --name makes the
// submission idempotent. A name from #SBATCH does not, because Slurm runs a script as often as it is submitted, so in
// that case the job is submitted again with a suffix on its name.
func submitNamed(ctx context.Context, c *client.Client, f *specFlags, requestID string) (*pb.SubmitJobsResponse, error) {
	req := &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{f.spec}}
	res, err := c.Job.Submit(client.WithRequestID(ctx, requestID), req)
	if f.spec.DiscardFiles && fault.IsUnsupported(err) { // below format 11, workers infer --out none where they can
		f.spec.DiscardFiles = false
		res, err = c.Job.Submit(client.WithRequestID(ctx, requestID), req)
	}
	suffix := sha256.Sum256([]byte(requestID)) // the same when the request is repeated
	switch {
	case !isNameTaken(res, err):
		return res, err
	case f.namedByScript:
		f.spec.Name += fmt.Sprintf("-%x", suffix[:5])
	case err != nil && jobspec.HasDirectives(f.spec.Script):
		// The two jobs may differ only in values that submit added by itself. Copy those values from the earlier job
		// and try again.
		refusal, _ := errors.AsType[*fault.Fault](err)
		earlier, _ := c.Job.Show(ctx, &pb.ShowJobRequest{Id: refusal.Details["job"]})
		if earlier.GetSpec() == nil {
			return nil, err
		}
		f.matchEarlier(earlier.Spec)
	default:
		return res, err
	}
	return c.Job.Submit(client.WithRequestID(ctx, fmt.Sprintf("%x", suffix[:16])), req)
}

func isNameTaken(res *pb.SubmitJobsResponse, err error) bool {
	if refusal, ok := errors.AsType[*fault.Fault](err); ok {
		return refusal.Kind == fault.Conflict && refusal.Details["job"] != ""
	}
	return err == nil && res.Jobs[0].Existing
}

// checkResultIsNew refuses to wait for an earlier job that was found by its --name, because its inputs may have changed
// since. A repeated request id does not get here, because the cluster returns its first response.
func (f *specFlags) checkResultIsNew(job *pb.SubmittedJob) error {
	if !job.Existing || f.namedByScript { // the suffix of a script's name comes from the request id
		return nil
	}
	taken := fault.Conflict.New("your job %s already has the name %q, so nothing was submitted", job.Id, f.spec.Name).With("job", job.Id)
	return cli.WithHint(taken, "to run it again, choose another name; to wait for that job: acquired job wait %s", job.Id)
}
