package worker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"acquired/client"
	"acquired/client/drive"
	"acquired/client/work"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/worker/supervisor"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Config configures a worker. Its fields are the arguments and flags of "worker run", which errors name.
type Config struct {
	Queues []string
	// Command, if set, is run for every job, with the job's own command as further arguments.
	Command []string
	// Size, Host, Lease and Grace are those of work.Worker.
	Size         *pb.JobSize
	Host         string
	Lease, Grace time.Duration
	// Until is when the worker will be stopped; zero is unknown.
	Until time.Time
	// State is the file for the worker's number, and Logs the directory for complete output. Both are optional.
	State, Logs string
	// Scratch is the directory for workspaces; empty is the temporary directory.
	Scratch string
	// User is the Unix user who runs all jobs. It cannot be the worker's own.
	User string
	// AsSubmitter runs each job as the Unix user of its submitter. UIDRange, as FIRST-LAST, gives a job
	// its own user id instead, or with AsSubmitter if its submitter has no Unix name.
	AsSubmitter bool
	UIDRange    string
	// NoIsolation runs jobs as the worker's own user. Without a Command, it or one of the three above is required.
	NoIsolation bool
	// ScratchSize limits the files of each job, in bytes; 0 is no limit.
	ScratchSize uint64
	// NoLimits turns off cgroups.
	NoLimits bool
	// MayRefuse lets Command decline a job.
	MayRefuse bool
	// PassEnv are the variables that every job gets, and AllowEnv those that a job may set for Command.
	PassEnv, AllowEnv []string
}

// Connection is a worker's access to its cluster.
type Connection struct {
	Client *client.Client
	// Files configures the transfers of inputs and results.
	Files drive.Options
	// Secrets are the files that jobs of other Unix users must not be able to read.
	Secrets []string
}

// Run runs jobs until the context ends. It validates the configuration before it calls connect, which may
// wait for the cluster, and closes the client when it returns.
func Run(ctx context.Context, config Config, connect func(context.Context) (Connection, error), log *slog.Logger) error {
	if err := checkIsolation(config); err != nil {
		return err
	}
	r, err := newRunner(config)
	if err != nil {
		return err
	}
	r.log, r.unstored.log = log, log
	left := r.sweep()
	expiring, stopExpiring := context.WithCancel(ctx)
	defer stopExpiring()
	go r.unstored.expireUntilDone(expiring)
	w := work.Worker{Queues: config.Queues, Host: config.Host, Size: config.Size, Lease: config.Lease, Grace: config.Grace, Until: config.Until, Healthy: r.healthy, Log: log}
	if config.State != "" {
		file, before, err := openState(config.State)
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
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	c := conn.Client
	defer c.Close()
	r.stager, r.secrets = stager{c.Drive, conn.Files, drive.New(c.Drive, conn.Files)}, conn.Secrets
	defer r.files.Close()
	r.jobs = c.Job
	if err := r.checkUser(ctx); err != nil {
		return err
	}
	r.principal = principalOf(ctx, c)
	w.Kept = r.resumable(ctx, left)
	if !config.NoLimits {
		r.cgroups, err = supervisor.FindCgroups()
	}
	if r.cgroups == (supervisor.Cgroups{}) {
		log.WarnContext(ctx, "the CPU and memory limits of jobs are not enforced", "reason", cmp.Or(err, errors.New("--no-limits")))
	}
	return work.Run(ctx, c, w, func(ctx context.Context, t *work.Task) error {
		err := r.run(ctx, t)
		switch _, isPostponed := errors.AsType[*work.Postponed](err); {
		case isPostponed:
			log.InfoContext(ctx, "a job cannot start yet", "job", t.Id, "error", err)
		case err == nil:
			log.InfoContext(ctx, "a run succeeded", "job", t.Id)
		case err != work.ErrKept:
			log.InfoContext(ctx, "a run failed", "job", t.Id, "error", err)
		}
		return err
	})
}

// principalOf returns the worker's principal, and retries while the cluster is unavailable or overloaded. After any
// other error it returns "", because joining will fail with the same error.
func principalOf(ctx context.Context, c *client.Client) string {
	for {
		limited, cancel := context.WithTimeout(ctx, time.Minute)
		me, err := c.Identity.Whoami(limited, &pb.WhoamiRequest{})
		cancel()
		if ctx.Err() != nil || !errors.Is(err, fault.Unavailable) && !errors.Is(err, fault.Exhausted) {
			return me.GetPrincipal()
		}
		select {
		case <-time.After(firstPause):
		case <-ctx.Done():
		}
	}
}

func newRunner(config Config) (r *runner, err error) {
	command := config.Command
	if len(config.AllowEnv) > 0 && len(command) == 0 {
		return nil, cli.Usage("--allow-env requires a COMMAND: without one, jobs may set any variable")
	}
	if config.MayRefuse && len(command) == 0 {
		return nil, cli.Usage("--may-refuse requires a COMMAND: without one, any job could avoid being charged")
	}
	r = &runner{command: command, refuses: config.MayRefuse, env: environment{allowed: config.AllowEnv}, scratchSize: config.ScratchSize, log: slog.Default()}
	if r.home, err = homeOf(config); err != nil {
		return nil, err
	}
	if err := r.users.configure(config); err != nil {
		return nil, err
	}
	if r.isolates() {
		r.env.perRun = []string{"HOME", "USER", "LOGNAME"}
	}
	if r.hasPrivateTmp() {
		r.env.perRun = append(r.env.perRun, "TMPDIR")
	}
	var ofUser map[string]string
	if config.User != "" {
		if r.user, ofUser, err = lookUpUser(config.User); err != nil {
			return nil, err
		}
	}
	if err := r.env.pass(ofUser, config.PassEnv); err != nil {
		return nil, err
	}
	if err := r.gpus.fill(config.Size.GetGpus()); err != nil {
		return nil, err
	}
	if len(command) > 0 && strings.Contains(command[0], "/") { // jobs may start in another directory
		if r.command[0], err = filepath.Abs(command[0]); err != nil {
			return nil, err
		}
	}
	if config.Scratch != "" {
		if r.scratch, err = filepath.Abs(config.Scratch); err == nil {
			err = os.MkdirAll(r.scratch, 0o711)
		}
		if err != nil {
			return nil, cli.Usage("--scratch: %w", err)
		}
	}
	if config.Logs != "" {
		if r.logs, err = filepath.Abs(config.Logs); err == nil {
			err = os.MkdirAll(r.logs, 0o700)
		}
		if err != nil {
			return nil, cli.Usage("--logs: %w", err)
		}
	}
	if r.unstored, err = newUnstoredRuns(r.parent(), r.log); err != nil {
		return nil, err
	}
	// A full disk is no reason to exit: it may be full of leftovers, or of results that wait to be stored.
	if err := r.healthy(); err != nil && !errors.Is(err, syscall.ENOSPC) {
		return nil, cli.Usage("%w", err)
	}
	return r, nil
}

// checkUser logs who runs the jobs, and makes sure that they cannot read the worker's secrets.
func (r *runner) checkUser(ctx context.Context) error {
	log, uid, as := r.log, os.Geteuid(), r.user
	if r.isolates() { // "nobody" stands in for any job's user
		as = &syscall.Credential{Uid: firstNobody, Gid: firstNobody}
	}
	if as != nil {
		uid = int(as.Uid)
		for _, secret := range r.secrets {
			if err := checkUnreadable(ctx, as, secret); err != nil {
				return err
			}
		}
	}
	if r.isolates() {
		if reachable, err := testAs(ctx, as, "-x", r.parent()); !reachable {
			return cmp.Or(err, cli.Usage("the users that run the jobs cannot access %s: choose another --scratch, or run chmod o+x on it and its parents", r.parent()))
		}
		log.InfoContext(ctx, "jobs of different users will run as different Unix users")
		return nil
	}
	if uid == 0 {
		log.WarnContext(ctx, "jobs will run as root, with full control of this machine: use --as-submitter, --uid-range or --user")
	} else {
		log.InfoContext(ctx, "jobs will run as a regular user", "uid", uid)
	}
	return nil
}
