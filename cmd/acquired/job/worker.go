package job

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client/drive"
	"acquired/client/work"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/job/supervisor"
	pb "acquired/proto/acquired/v1"
)

// WorkerCommand is "worker".
func WorkerCommand(g *cli.Globals) *cobra.Command {
	return cli.Noun("worker", "Run jobs from queues", runCommand(g), scaleCommand(g), forwardCommand(g), reconcileCommand(g), drainVerb.Command(g), resumeVerb.Command(g), cli.Verb{
		Method:  pb.Job_Workers_FullMethodName,
		Use:     "list QUEUE",
		Short:   "List the workers of a queue",
		Long:    "list shows the workers of a queue. A worker with a FAULT is out of service and gets no jobs.",
		Example: "  acquired worker list /queue/short",
		Print:   printWorkers,
		Hint:    cli.HintVisible,
	}.Command(g))
}

// workerFlags are those of "worker run".
type workerFlags struct {
	size              sizeFlags
	login             cli.ServiceLogin
	lease, grace      time.Duration
	state, logs, user string
	host, scratch     string
	noLimits, refuses bool
	passEnv, allowEnv []string
}

func runCommand(g *cli.Globals) *cobra.Command {
	var f workerFlags
	cmd := &cobra.Command{
		Use:   "run QUEUE... [-- COMMAND...]",
		Short: "Take jobs from queues and run them, until interrupted",
		Long: `run takes as many jobs as fit and runs the command of each. With a COMMAND it runs only that
program, and appends the job's command as arguments.

Jobs run as the worker's Unix user, who can read the worker's credential. To prevent that, start
the worker as root with --user. Put workers for untrusted jobs in a container or on their own machine.

A job gets its input on standard input, and a clean environment: PATH, HOME, USER, LOGNAME, LANG,
LC_ALL, TZ, TMPDIR, the variables of --pass-env, its own, and variables that describe the run,
such as ACQUIRED_JOB and ACQUIRED_CORES. With --gpus, CUDA_VISIBLE_DEVICES lists the job's GPUs. A COMMAND gets the
job's variable NAME as ACQUIRED_ENV_NAME, unless --allow-env lists it.

Exit status 0 is success, and 75 asks for another run without using a try. When a job is cancelled
or reaches its time limit, all its processes get TERM, and KILL 30 seconds later.

When interrupted, the worker takes no more jobs. After --grace it stops the remaining ones and
returns them to their queues. If the worker is killed, so are its jobs; they are requeued when its
lease expires or, with --state, as soon as it restarts.`,
		Example: `  acquired worker run /queue/short --cores 8 --memory 32G
  acquired worker run /queue/short --user jobs --principal /workload/node7 --key /etc/acquired/node7.key
  acquired worker run /queue/thumbnails --cores 4 -- ./thumbnail`,
		Args: cli.ArgumentsThenCommand(1, 1024, "QUEUE..."),
		RunE: func(cmd *cobra.Command, args []string) error {
			queues, command := args, []string(nil)
			if at := cmd.ArgsLenAtDash(); at >= 0 {
				queues, command = args[:at], args[at:]
			}
			if len(queues) == 0 {
				return cli.Usage("name at least one queue before --")
			}
			return f.run(cmd.Context(), g, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil)), queues, command)
		},
	}
	flags := cmd.Flags()
	f.size.register(flags, "the worker offers", strconv.Itoa(runtime.NumCPU()))
	flags.Lookup("cores").DefValue = "all" // so that the help is the same on every machine
	cli.DurationVar(flags, &f.lease, "lease", time.Minute, "how long the worker may be unreachable before its jobs are requeued, 15s to 7d")
	cli.DurationVar(flags, &f.grace, "grace", 0, "how long jobs may continue after the worker is interrupted")
	flags.StringVar(&f.state, "state", "", "file for the worker's number, so that its jobs are requeued as soon as it restarts after a crash")
	flags.StringVar(&f.logs, "logs", "", "directory for the complete output of jobs (default: only the last 2 KiB of each stream are kept)")
	flags.StringVar(&f.host, "host", "", "the name under which the worker is listed and drained (default: the host name)")
	flags.StringVar(&f.scratch, "scratch", "", "directory for the scratch directories of jobs; every job then starts in its own (default: the temporary directory)")
	flags.BoolVar(&f.noLimits, "no-limits", false, "do not enforce the cores and memory of jobs with cgroups")
	flags.StringVar(&f.user, "user", "", "Unix user who runs the jobs; requires root (default: the worker's user)")
	flags.StringArrayVar(&f.passEnv, "pass-env", nil, "NAME of a variable to pass on to jobs, or NAME=VALUE to set one; may be repeated")
	flags.StringArrayVar(&f.allowEnv, "allow-env", nil, "NAME of a variable that jobs may set for COMMAND; may be repeated")
	flags.BoolVar(&f.refuses, "may-refuse", false, "COMMAND declines a job, free of charge, by exiting with 69; a brokered job then moves on")
	f.login.Register(flags, "worker")
	return cmd
}

func (f *workerFlags) run(ctx context.Context, g *cli.Globals, log *slog.Logger, queues, command []string) error {
	size, err := f.size.size()
	if err != nil {
		return err
	}
	r, err := f.newRunner(command)
	if err != nil {
		return err
	}
	w := work.Worker{Queues: queues, Host: f.host, Size: size, Lease: f.lease, Grace: f.grace, Healthy: r.healthy, Log: log}
	if f.state != "" {
		file, before, err := openState(f.state)
		if err != nil {
			return cli.Usage("--state: %w", err)
		}
		defer file.Close()
		w.Before, w.Joined = before, func(number uint64) {
			if err := file.put(number); err != nil {
				log.Warn("cannot write --state: after a crash, jobs will wait for the lease to expire", "error", err)
			}
		}
	}
	c, secrets, err := f.login.Connect(ctx, g, log)
	if err != nil {
		return err
	}
	defer c.Close()
	file, _, _ := g.AwaitContextFile(ctx) // c was connected with it
	r.stager = stager{c.Drive, drive.New(c.Drive, drive.Options{Cluster: file.Cluster, CA: []byte(file.CA)})}
	defer r.files.Close()
	if err := r.checkUser(ctx, log, secrets); err != nil {
		return err
	}
	if !f.noLimits {
		r.cgroups, err = supervisor.FindCgroups()
	}
	if r.cgroups == (supervisor.Cgroups{}) {
		log.WarnContext(ctx, "the CPU and memory limits of jobs are not enforced", "reason", cmp.Or(err, errors.New("--no-limits")))
	}
	return cli.HintVisible(work.Run(ctx, c, w, func(ctx context.Context, t *work.Task) error {
		err := r.run(ctx, t)
		if err != nil {
			log.InfoContext(ctx, "a run failed", "job", t.Id, "error", err)
		} else {
			log.InfoContext(ctx, "a run succeeded", "job", t.Id)
		}
		return err
	}))
}

func (f *workerFlags) newRunner(command []string) (r *runner, err error) {
	if len(f.allowEnv) > 0 && len(command) == 0 {
		return nil, cli.Usage("--allow-env requires a COMMAND: without one, jobs may set any variable")
	}
	if f.refuses && len(command) == 0 {
		return nil, cli.Usage("--may-refuse requires a COMMAND: without one, any job could make itself free")
	}
	r = &runner{command: command, refuses: f.refuses, env: environment{allowed: f.allowEnv}}
	var ofUser map[string]string
	if f.user != "" {
		if r.user, ofUser, err = lookUpUser(f.user); err != nil {
			return nil, err
		}
	}
	if err := r.env.pass(ofUser, f.passEnv); err != nil {
		return nil, err
	}
	if err := r.gpus.fill(f.size.gpus); err != nil {
		return nil, err
	}
	if len(command) > 0 && strings.Contains(command[0], "/") { // jobs may start in another directory
		if r.command[0], err = filepath.Abs(command[0]); err != nil {
			return nil, err
		}
	}
	if f.scratch != "" {
		if r.scratch, err = filepath.Abs(f.scratch); err == nil {
			err = os.MkdirAll(r.scratch, 0o711)
		}
		if err != nil {
			return nil, cli.Usage("--scratch: %w", err)
		}
	}
	if f.logs != "" {
		if r.logs, err = filepath.Abs(f.logs); err == nil {
			err = os.MkdirAll(r.logs, 0o700)
		}
		if err != nil {
			return nil, cli.Usage("--logs: %w", err)
		}
	}
	if err := r.healthy(); err != nil {
		return nil, cli.Usage("%w", err)
	}
	return r, nil
}

// checkUser logs who runs the jobs, and makes sure that --user protects the worker's secrets.
func (r *runner) checkUser(ctx context.Context, log *slog.Logger, secrets []string) error {
	uid := os.Geteuid()
	if r.user != nil {
		uid = int(r.user.Uid)
		for _, secret := range secrets {
			if err := checkUnreadable(ctx, r.user, secret); err != nil {
				return err
			}
		}
	}
	if uid == 0 {
		log.WarnContext(ctx, "jobs will run as root, with full control of this machine: use --user")
	} else {
		log.InfoContext(ctx, "jobs will run as a regular user", "uid", uid)
	}
	return nil
}
