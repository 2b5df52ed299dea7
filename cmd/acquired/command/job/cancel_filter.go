package job

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

// cancelFilter holds the flags with which "job cancel" selects jobs, as "job list" does. All flags except --array
// select only among the caller's own jobs, so that a queue's admin cannot cancel everybody's jobs by accident.
type cancelFilter struct{ states, queue, project, payer, name, array string }

var unfinishedStates = []string{"waiting", "ready", "running"}

func (f *cancelFilter) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.states, "state", "", "your jobs that are waiting, ready or running; separate several states with commas")
	flags.StringVar(&f.queue, "queue", "", "your jobs in this queue")
	flags.StringVar(&f.project, "project", "", "your jobs for this project")
	flags.StringVar(&f.payer, "payer", "", "your jobs that this account pays for")
	flags.StringVar(&f.name, "name", "", "your job with this name")
	flags.StringVar(&f.array, "array", "", "the tasks of this array")
	argtype.DeclareFlag(flags, "queue", argtype.Queue)
	argtype.DeclareFlag(flags, "project", argtype.Project)
	argtype.DeclareFlag(flags, "payer", argtype.Account)
}

func (f *cancelFilter) matchesPaths(j *pb.JobDescription) bool {
	matches := func(wanted, path string) bool { return wanted == "" || wanted == path }
	return matches(f.queue, j.Queue) && matches(f.project, j.Project) && matches(f.payer, j.Payer)
}

// filterUnfinished returns the ids of the unfinished jobs that the flags select.
func (s *selection) filterUnfinished(ctx context.Context, c *client.Client) (ids []string, err error) {
	states := unfinishedStates
	if s.filter.states != "" {
		states = strings.Split(s.filter.states, ",")
	}
	for _, state := range states {
		if !slices.Contains(unfinishedStates, state) {
			return nil, cli.Usage("--state %q: use waiting, ready or running, or several, as in waiting,ready", state)
		}
	}
	candidates, err := s.candidates(ctx, c)
	if err != nil {
		return nil, err
	}
	var stillQueued uint64
	for _, j := range candidates {
		switch {
		case !s.filter.matchesPaths(j):
		case slices.Contains(states, j.State):
			ids = append(ids, j.Id)
		case j.Tasks != nil:
			stillQueued += j.Tasks.Waiting + j.Tasks.Ready
		case j.State == "waiting" || j.State == "ready":
			stillQueued++
		}
	}
	if stillQueued > 0 && !slices.Contains(states, "running") {
		fmt.Fprintf(s.notes, "warning: jobs and tasks that stay queued: %d. A job that has not started is waiting or ready, "+
			"and an array counts as running while any of its tasks runs\n", stillQueued)
	}
	return ids, nil
}

// candidates returns the jobs of --tag, --name or --array, or else all of the caller's. It may omit ended jobs.
func (s *selection) candidates(ctx context.Context, c *client.Client) ([]*pb.JobDescription, error) {
	f := s.filter
	named := slices.DeleteFunc([]string{f.name, f.array}, func(name string) bool { return name == "" })
	if len(named) > 1 || len(named) == 1 && s.tag != "" {
		return nil, cli.Usage("use only one of --tag, --name and --array")
	}
	if f.name != "" && isID(f.name) { // a name can look like the id of another job
		return listAll(ctx, c, &pb.JobsRequest{Name: f.name})
	}
	if len(named) == 0 {
		return s.unfinishedJobs(ctx, c)
	}
	all, err := s.jobs(ctx, c, named)
	if err != nil || f.array == "" || f.states == "" {
		return all, err
	}
	array := all[len(all)-1]
	tasks, err := listAll(ctx, c, &pb.JobsRequest{Array: array.Id, State: strings.Join(unfinishedStates, ",")})
	if err != nil {
		return nil, err
	}
	// An array creates its tasks gradually. Its count of waiting tasks includes tasks that do not exist yet, and
	// those cannot be cancelled one by one.
	created := countFunc(tasks, func(task *pb.JobDescription) bool { return task.State == "waiting" })
	if waiting := array.Tasks.GetWaiting(); waiting > uint64(created) {
		fmt.Fprintf(s.notes, "warning: tasks that array %s has yet to create, and that will still run: %d. To stop all: acquired job cancel %s\n",
			array.Id, waiting-uint64(created), array.Id)
	}
	return tasks, nil
}

// unfinishedJobs returns the caller's unfinished jobs, or those with the tag. A tag that no job has is an error.
func (s *selection) unfinishedJobs(ctx context.Context, c *client.Client) ([]*pb.JobDescription, error) {
	unfinished, err := listAll(ctx, c, &pb.JobsRequest{Tag: s.tag, State: strings.Join(unfinishedStates, ",")})
	if err != nil || len(unfinished) > 0 || s.tag == "" {
		return unfinished, err
	}
	for page, err := range client.Pages(ctx, c.Job.List, &pb.JobsRequest{Tag: s.tag, Limit: 1}) {
		if err != nil || len(page.Jobs) > 0 {
			return nil, err
		}
	}
	return nil, s.unknownTagError()
}
