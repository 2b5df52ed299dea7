package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/worker"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/jobspec"
)

// specFlags holds the flags of "job submit" and "job quote", and the job spec that is built from them.
type specFlags struct {
	spec        *pb.JobSpec
	size        SizeFlags
	time, offer time.Duration
	tags, env   []string
	payloadFile string
	// after has the ids of dependencies, by condition.
	after [len(conditions)][]string
	// namedByScript says that the name comes from an #SBATCH line.
	namedByScript bool
	// sizedByScript is set if the cores, memory or GPUs come from an #SBATCH line.
	sizedByScript bool
	// notifyByScript is set if --notify comes from an #SBATCH line.
	notifyByScript bool
	ignoreSbatch   bool
	// outputEnv has the variables for #SBATCH --output and its like. They come before those of --env.
	outputEnv []string
}

// conditions lists the outcomes that a job can require of a job that it depends on, with the flag for each.
var conditions = [...]struct{ when, flag, help string }{
	{"ok", "after", "start after these jobs, by id or name, have succeeded; if one does not, the job is cancelled"},
	{"any", "after-any", "start after these jobs have finished, however they ended"},
	{"failed", "after-failed", "start after these jobs have finished without success"},
}

var specVerb = cli.Verb{
	Use: "QUEUE",
	Flags: map[string]string{
		"max-cost":        "instead of a QUEUE: go to the cheapest one that takes brokered jobs, is certified for --levels and costs at most this",
		"name":            "a name, unique among your jobs; submitting the same job again under it runs nothing: it returns the first, or with --wait or --follow fails",
		"priority":        "0 to 9, highest first; it orders only your own jobs (default: 5)",
		"tries":           "how many times to try a failing job, 1 to 25 (default: 3, or 1 with --chdir or --fail-when-lost)",
		"fail-when-lost":  "fail the job instead of running it again when its worker is lost or shut down (default: with --chdir and one try, and for a step of Snakemake)",
		"notify":          "send you mail when the job, or the whole array, ends",
		"levels":          "security levels that the worker must be certified for, such as high/moderate/low",
		"uses":            "data that the job reads, below /data; may be repeated",
		"project":         "the project that the job belongs to, which also pays (default: your only project)",
		"array":           "run one task for each number, such as 1-500, 0-90:10 or 3,17; with %20 at the end, at most 20 at once",
		"chdir=directory": "work in this directory of a shared file system, as in Slurm; it excludes --in and --out",
		"image":           "run in this Apptainer image: a file or folder in a drive, or a path on the worker",
		"in=inputs":       "a file or folder in a drive to copy into the job's directory; {task} is the task's number; may be repeated",
		"out=output":      "a folder in a drive for the job's files in out/ (if there are none, its new and changed files) and its complete output; none deletes all its files",
		"payer":           "the account that pays, instead of the payer of the project",
		"start-after":     "the earliest start" + argtype.StartHelp, "start-by": "when the job expires if it has not started" + argtype.EndHelp + " (default: +30d)",
	},

	ArgTypes: argtype.Args{argtype.Queue, argtype.CommandLine},
	FlagTypes: argtype.Flags{
		"in":          argtype.CopiedPath,
		"max-cost":    argtype.Amount,
		"out":         argtype.CopiedPath,
		"payer":       argtype.Account,
		"project":     argtype.Project,
		"start-after": argtype.Time,
		"start-by":    argtype.ExclusiveEnd,
		"uses":        argtype.Dataset,
	},
}

// specCommand makes a command with a queue, the flags of a job, and what is to run.
func specCommand(use string, do func(cmd *cobra.Command, f *specFlags) error) *cobra.Command {
	f := &specFlags{spec: &pb.JobSpec{}}
	v := specVerb
	v.Use = use + " [QUEUE]"
	cmd := v.Fill(f.spec.ProtoReflect(), func(cmd *cobra.Command) (err error) {
		if f.spec.Directory != "" {
			if f.spec.Directory, err = filepath.Abs(f.spec.Directory); err != nil {
				return err
			}
		}
		if f.spec.Output == noOutput {
			f.spec.Output, f.spec.DiscardFiles = "", true
		}
		jobspec.NormalizeTasks(f.spec)
		f.addScriptTags()
		if err := checkSlurmFeatures(f.spec, cmd.ErrOrStderr()); err != nil {
			return err
		}
		return do(cmd, f)
	})
	cli.LetLastValueWin(cmd)
	f.size.Register(cmd.Flags(), "the job needs", "1")
	cli.DurationVar(cmd.Flags(), &f.time, "time", 0, "time limit, such as 90m, 2d or 01:30:00 (default: 1h, or the queue's maximum if shorter)")
	cli.DurationVar(cmd.Flags(), &f.offer, "offer", 0, "with --max-cost: how long a provider has to start the job before it moves on (default: 10m)")
	cmd.Flags().StringArrayVar(&f.tags, "tag", nil, "KEY=VALUE, to find the job later; may be repeated")
	cmd.Flags().StringArrayVar(&f.env, "env", nil, "NAME=VALUE for the environment of the command; stored in clear, so no secrets; may be repeated")
	cmd.Flags().StringVar(&f.payloadFile, "input", "", `a file for the standard input of the command, at most 64 KiB; "-" passes on your own`)
	cmd.Flags().BoolVar(&f.ignoreSbatch, "ignore-sbatch", false, "do not read the script's #SBATCH lines")
	for i, c := range conditions {
		cmd.Flags().StringSliceVar(&f.after[i], c.flag, nil, c.help)
	}
	run := cmd.RunE
	cmd.Use = use + " QUEUE [flags] {SCRIPT [ARGUMENT...] | -- COMMAND...}"
	cmd.Args = cli.ArgumentsThenCommand(0, 1024, "QUEUE -- COMMAND...")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		// queues is the number of queue arguments. With --max-cost there is none, because the cluster picks the
		// queue.
		queues := 1
		if cmd.Flags().Changed("max-cost") {
			queues = 0
		}
		switch dash := cmd.ArgsLenAtDash(); {
		case queues == 0 && len(args) > 0 && dash != 0 && strings.HasPrefix(args[0], "/queue/"):
			return cli.Usage("give either a queue or --max-cost")
		case len(args) < queues || dash >= 0 && dash < queues:
			return cli.Usage("name the queue before --, or give --max-cost")
		}
		// The remaining arguments are the command. Unless -- precedes the command, its first word may be a local
		// script.
		if f.spec.Command = args[queues:]; len(args) > queues && cmd.ArgsLenAtDash() != queues {
			var err error
			if f.spec.Script, err = readScript(args[queues]); err != nil {
				return err
			}
		}
		if len(f.spec.Script) > 0 && !f.ignoreSbatch {
			if err := f.applyDirectives(cmd, args[queues]); err != nil {
				return err
			}
		}
		if err := f.fill(cmd); err != nil {
			return err
		}
		return run(cmd, args[:queues])
	}
	return cmd
}

func (f *specFlags) fill(cmd *cobra.Command) (err error) {
	if cmd.Flags().Changed("time") && (f.time <= 0 || f.time%time.Second != 0) {
		return cli.Usage("--time must be a positive, whole number of seconds, not %s", f.time)
	}
	if isSnakemakeStep(f.spec.Script) && !cmd.Flags().Changed("fail-when-lost") {
		// A second run would mistake the lost run's half-written file for the result.
		f.spec.FailWhenLost = true
		fmt.Fprintln(cmd.ErrOrStderr(), "Using --fail-when-lost for this step of Snakemake, so --tries defaults to 1")
	}
	f.spec.TimeLimitSeconds = uint64(f.time / time.Second) // with 0, the cluster chooses
	f.spec.OfferSeconds = uint64((f.offer + time.Second - 1) / time.Second)
	if f.spec.Size, err = f.size.Parse(); err != nil {
		return err
	}
	for i, c := range conditions {
		if cmd.Flags().Changed(c.flag) && len(f.after[i]) == 0 {
			return cli.Usage("--%s is empty: name a job", c.flag)
		}
		for _, id := range f.after[i] {
			f.spec.After = append(f.spec.After, &pb.JobDependency{Job: id, When: c.when})
		}
	}
	if f.spec.Tags, err = pairs("tag", f.tags); err != nil {
		return err
	}
	if f.spec.Environment, err = pairs("env", slices.Concat(f.outputEnv, f.env)); err != nil {
		return err
	}
	for _, v := range f.spec.Environment {
		if worker.IsReserved(v.Key) {
			return cli.Usage("--env %s: the worker sets this variable", v.Key)
		}
	}
	if f.payloadFile != "" {
		f.spec.Payload, err = readPayload(cmd.InOrStdin(), f.payloadFile)
	}
	return err
}

func pairs(flag string, all []string) (data []*pb.Metadatum, err error) {
	for _, s := range all {
		key, value, ok := strings.Cut(s, "=")
		if !ok || key == "" {
			return nil, cli.Usage("--%s %q must have the form NAME=VALUE", flag, s)
		}
		data = append(data, &pb.Metadatum{Key: key, Value: value})
	}
	return data, nil
}

// defaultProject uses the caller's only project if the job names neither a project nor a payer.
func defaultProject(ctx context.Context, c *client.Client, spec *pb.JobSpec) error {
	if spec.Project != "" || spec.Payer != "" {
		return nil
	}
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	if err != nil || me.Operator {
		return err
	}
	mine, err := c.Project.Projects(ctx, &pb.ProjectsRequest{Member: me.Principal})
	if err == nil && len(mine.Projects) == 1 && mine.Cursor == "" {
		spec.Project = mine.Projects[0].Path
	}
	if errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied) { // the caller may see no projects
		return nil
	}
	return err
}

// createOutput creates the job's output folder if it is missing, once the rest of the job is known to be valid.
func createOutput(ctx context.Context, c *client.Client, spec *pb.JobSpec) error {
	if spec.Output == "" || cli.IsAsking(ctx) {
		return nil
	}
	if _, err := c.Drive.Stat(ctx, &pb.StatFileRequest{Path: spec.Output}); !errors.Is(err, fault.NotFound) || strings.Contains(spec.Output, "{task}") {
		return nil // Submit reports any problem
	}
	// Validate the rest of the job with a quote, so that an invalid job leaves no folder behind.
	rest := proto.CloneOf(spec)
	rest.Output, rest.Name = "", ""
	_, err := c.Job.Quote(ctx, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{rest}})
	// A lack of funds is left to Submit, whose refusal also reaches the project's manager.
	refusal, isFault := errors.AsType[*fault.Fault](err)
	lacksFunds := isFault && refusal.Details["reason"] == "funds"
	if err != nil && !lacksFunds {
		return hintPayer(err)
	}
	_, err = c.Drive.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: spec.Output}}}})
	return err
}

func submitCommand(g *cli.Globals) *cobra.Command {
	var once cli.RequestFlag
	var wait, follow, idOnly bool
	cmd := specCommand("submit", func(cmd *cobra.Command, f *specFlags) error {
		if idOnly && g.Output != cli.FormatTable {
			return cli.Usage("--id-only prints plain text: leave out --output")
		}
		if follow && (idOnly || g.Output != cli.FormatTable) {
			return cli.Usage("--follow prints the job's output: leave out --id-only and --output")
		}
		if follow && f.spec.Array != "" {
			return cli.WithHint(cli.Usage("--follow prints the output of one job, and this is an array"), "use --wait, or follow one task: acquired job logs -f ID:TASK")
		}
		spec := f.spec
		if err := f.checkPlaceOfFiles(cmd); err != nil {
			return err
		}
		var ended *pb.JobDescription
		err := g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
			if err := cmp.Or(defaultProject(ctx, c, spec), resolveDependencies(ctx, c, spec)); err != nil {
				return nil, err
			}
			if err := checkContinuation(ctx, c, spec); err != nil {
				return nil, err
			}
			if err := createOutput(ctx, c, spec); err != nil {
				return nil, err
			}
			res, err := submitNamed(ctx, c, f, once.Resolve())
			if err != nil {
				return nil, once.Explain(hintPayer(err))
			}
			if err := f.checkResultIsNew(res.Jobs[0]); err != nil && (wait || follow) {
				return nil, err
			}
			answer, id := submitted{res, idOnly}, res.Jobs[0].Id
			if res.Jobs[0].Existing {
				fmt.Fprintf(cmd.ErrOrStderr(), "warning: nothing new will run, because the name %q is taken by the same job; "+
					"to run it again, choose another name or use: acquired job retry %s\n", spec.Name, id)
			}
			if spec.Output != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), resultsNote)
			}
			warnOfInnerDrives(ctx, c, spec, cmd.ErrOrStderr())
			if f.sizedByScript {
				warnIfTooLarge(ctx, c, spec, id, cmd.ErrOrStderr())
			}
			if !wait && !follow {
				return answer, nil
			}
			fmt.Fprint(cmd.ErrOrStderr(), answer.line())
			if follow {
				return alreadyPrinted{}, followLogs(ctx, c, id, cmd.OutOrStdout(), cmd.ErrOrStderr())
			}
			if ended, err = waitFor(ctx, c, id, cmd.ErrOrStderr()); err != nil {
				return answer, err
			}
			if ended.Tasks != nil {
				printFirstTaskNotes(ctx, c, cmd.ErrOrStderr(), ended)
			}
			if idOnly {
				printWorkerNotes(cmd.ErrOrStderr(), ended)
				return answer, nil
			}
			return describeJob(ctx, c, ended), nil
		})
		if err != nil || ended == nil {
			return err
		}
		return StatusOf(ended)
	})
	cmd.Short = "Submit a job to a queue"
	help.MarkEveryday(cmd)
	cmd.Long = `submit queues a job and reserves the most that one run can cost: its size for the whole of --time.
When the job finishes, it is charged for the time it ran and the rest is released.

A SCRIPT is a local file that starts with #! or ends in .sh. It is sent with the job, and requires
--chdir or --out. Its #SBATCH lines for name, array, time, cores, memory, GPUs, mail and
dependencies apply unless a flag overrides them. A COMMAND after -- must exist on the worker.

With --chdir, the job works in that directory, and its output goes to slurm-ID.out there, or to the
file of #SBATCH --output. Otherwise each run starts in a new directory. A run that succeeds stores its
results in the --out folder, and any other run stores them in ID.partial.tar there. The worker keeps a
successful run's other files for up to 7 days, unless you give --out none.

With --wait, submit waits for the job, prints the end of its output, and exits with its status.`
	cmd.Example = `  acquired job submit /queue/short --array 1-500%20 --time 10m --chdir . sweep.sh
  acquired job submit /queue/short --after 81234.2 --in physics/data/runs --out physics/data/total collect.sh
  acquired job submit /queue/short --payer /account/physics --cores 4 --time 1h -- ./simulate --seed 7
  acquired job submit /queue/short --payer /account/physics --wait -- sh -c 'exit 0'`
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		return cli.WithHint(cli.Usage("%w", err), "put the flags of your script or command after --, or see acquired job submit --help")
	})
	cmd.Flags().BoolVar(&wait, "wait", false, "wait for the job to finish, and exit with its status")
	cmd.Flags().BoolVar(&follow, "follow", false, "like --wait, but print the output as the job writes it")
	cmd.Flags().BoolVar(&idOnly, "id-only", false, "print only the job's id")
	once.Register(cmd.Flags())
	return cmd
}

func quoteCommand(g *cli.Globals) *cobra.Command {
	cmd := specCommand("quote", func(cmd *cobra.Command, f *specFlags) error {
		spec := f.spec
		// If the script's name is taken, submit creates a new job under another name. So do not let the quote refer
		// to an existing job with that name.
		if f.namedByScript {
			spec.Name = ""
		}
		return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
			if err := cmp.Or(defaultProject(ctx, c, spec), resolveDependencies(ctx, c, spec)); err != nil {
				return nil, err
			}
			spec.Output = "" // it need not exist yet, and costs nothing
			res, err := c.Job.Quote(ctx, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{spec}})
			quote := cli.Answer{Message: res.ProtoReflect()}
			if err == nil && len(res.Held) == 0 {
				return cli.Say(quote, "The job is free: nothing would be reserved"), nil
			}
			return quote, cli.HintRead(cli.HintVisible(err))
		})
	})
	cmd.Use = "quote QUEUE"
	argtype.Declare(cmd, argtype.Queue)
	cli.Declare(cli.Reads|cli.ExactNames, cmd)
	cmd.Short = "Show how much submit would reserve"
	cmd.Example = "  acquired job quote /queue/short --payer /account/physics --cores 4 --time 1h"
	return cmd
}

// submitted is the result of "job submit": the job, and the money that is reserved for it.
type submitted struct {
	*pb.SubmitJobsResponse
	idOnly bool
}

func (s submitted) MarshalJSON() ([]byte, error) {
	return cli.Answer{Message: s.ProtoReflect()}.MarshalJSON()
}

func (s submitted) Table(w io.Writer) {
	if s.idOnly {
		fmt.Fprintln(w, s.Jobs[0].Id)
		return
	}
	fmt.Fprint(w, s.line())
}

func (s submitted) line() string {
	line := "Submitted job " + s.Jobs[0].Id
	if s.Jobs[0].Queue != "" {
		line += " to " + s.Jobs[0].Queue
	}
	for _, h := range s.Held {
		line += fmt.Sprintf(" and reserved %s %s from %s", h.Amount, h.Asset, describeHolders(h))
	}
	if s.Jobs[0].Existing {
		line = "Job " + s.Jobs[0].Id + " was already submitted under this name; nothing new was submitted"
	}
	return line + "\n"
}

// describeHolders returns the paying account or, if there are several, each with its amount.
func describeHolders(h *pb.HeldForJobs) string {
	var parts []string
	for _, a := range h.Accounts {
		parts = append(parts, a.Account+" ("+a.Amount+")")
	}
	return cmp.Or(strings.Join(parts, ", "), h.Payer)
}
