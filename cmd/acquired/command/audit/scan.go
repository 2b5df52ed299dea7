package audit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/command/job"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// auditQueues has a queue for each resource that can be scanned, under the resource's name.
const auditQueues = "/queue/audit"

func askCommand(g *cli.Globals) *cobra.Command {
	var once cli.RequestFlag
	var limit time.Duration
	spec := &pb.JobSpec{}
	cmd := &cobra.Command{
		Use:   "ask RESOURCE QUESTION",
		Short: "Ask a resource's provider for an audit scan",
		Long: `ask queues a scan and returns its reservation id at once. The scan of /resource/NAME is a job in the
audit queue /queue/audit/NAME, on which you need Submit. Asking is recorded in the audit log.`,
		Example: "  acquired audit ask /resource/instance open-ports",
		Args:    cli.Arguments(2, 2, "RESOURCE QUESTION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			resource, err := cli.ParsePath(args[0])
			name, ok := strings.CutPrefix(resource, "/resource/")
			if err != nil || !ok {
				return cli.Usage("%q is not the path of a resource, such as /resource/instance", args[0])
			}
			spec.Queue, spec.Payload, spec.TimeLimitSeconds = auditQueues+"/"+name, []byte(args[1]), uint64(limit/time.Second)
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				found, err := c.Job.Queues(ctx, &pb.QueuesRequest{Under: spec.Queue, Limit: 1})
				switch {
				case errors.Is(err, fault.NotFound), err == nil && (len(found.Queues) == 0 || found.Queues[0].Path != spec.Queue):
					err = cli.WithHint(fault.NotFound.New("%s has no audit queue that you may view", resource), "its provider can run: acquired queue create %s --audit", spec.Queue)
				case err == nil && !found.Queues[0].Audit:
					err = fault.Conflict.New("%s is an ordinary queue: it was created without --audit", spec.Queue)
				}
				if err != nil {
					return nil, err
				}
				res, err := c.Job.Submit(client.WithRequestID(ctx, once.Resolve()), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
				if err != nil {
					return nil, once.Explain(err)
				}
				return cli.Say(cli.Answer{Message: res.Jobs[0].ProtoReflect()}, "Queued the scan with reservation id %s", res.Jobs[0].Id), nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Resource, argtype.Text)
	cli.DurationVar(cmd.Flags(), &limit, "time", 0, "time limit of the scan (default: 1h, or the queue's maximum if shorter)")
	cmd.Flags().StringVar(&spec.Project, "project", "", "the project that pays, if the queue has a price")
	argtype.DeclareFlag(cmd.Flags(), "project", argtype.Project)
	once.Register(cmd.Flags())
	return cmd
}

// answers is what "audit answers" prints as JSON.
type answers struct {
	State   string   `json:"state"`
	Outcome string   `json:"outcome"`
	Parts   []answer `json:"parts"`
}

type answer struct {
	Number uint64 `json:"number"`
	Run    uint32 `json:"run"`
	Text   string `json:"text"`
}

// Table implements cli.Shape. The parts were printed as they arrived.
func (answers) Table(io.Writer) {}

func answersCommand(g *cli.Globals) *cobra.Command {
	var after uint64
	var wait bool
	cmd := &cobra.Command{
		Use:   "answers ID",
		Short: "Print the answers of an audit scan so far",
		Long: `answers prints what a scan has found so far. The asker and anyone with Read on the audit queue may
read it. Every read is recorded in the audit log.`,
		Example: "  acquired audit answers 81234.2 --wait",
		Args:    cli.Arguments(1, 1, "ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var j *pb.JobDescription
			err := g.Ask(cmd, func(ctx context.Context, c *client.Client) (_ cli.Shape, err error) {
				all, run := answers{Parts: []answer{}}, uint32(0)
				read := func(after uint64) ([]*pb.JobOutputPart, error) {
					res, err := c.Job.Answers(ctx, &pb.JobAnswersRequest{Id: args[0], After: after})
					return res.GetParts(), err
				}
				got := func(p *pb.JobOutputPart) {
					if g.Output != cli.FormatTable {
						all.Parts = append(all.Parts, answer{p.Number, p.Run, string(p.Data)})
						return
					}
					if run != 0 && p.Run != run {
						fmt.Fprintf(cmd.ErrOrStderr(), "==> the scan started again (run %d) <==\n", p.Run)
					}
					run = p.Run
					_, _ = cmd.OutOrStdout().Write(p.Data) // a closed pipe ends the program
				}
				// Only the Answers call is recorded in the audit log, and job.ReadParts skips that call if there are no
				// new parts. Call it once up front, so that even a read that is refused or finds nothing is recorded.
				first, err := read(after)
				if err != nil {
					return nil, err
				}
				for _, p := range first {
					got(p)
					after = p.Number
				}
				j, err = job.ReadParts(ctx, c, args[0], after, wait, nil, read, got)
				all.State, all.Outcome = j.GetState(), j.GetOutcome()
				return all, err
			})
			if err != nil {
				return err
			}
			if j.State == "ended" {
				return job.StatusOf(j)
			}
			if g.Output == cli.FormatTable {
				fmt.Fprintf(cmd.ErrOrStderr(), "The scan is %s. For later answers, add --after %d or --wait.\n", j.State, j.Parts)
			}
			return nil
		},
	}
	cmd.Flags().Uint64Var(&after, "after", 0, "only the parts after this number")
	cmd.Flags().BoolVar(&wait, "wait", false, "print answers as they arrive, until the scan has finished")
	return cmd
}
