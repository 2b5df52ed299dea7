package slurm

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

// Defaults that several verbs share.
const (
	defaultPlan  = "basic"
	defaultTop   = "acquired"
	defaultUsers = "/user"
)

// options are the flags of "slurm run".
type options struct {
	resource, plan, top, users string
	// ahead is in percent.
	ahead                 uint
	interval, rescanEvery time.Duration
	// since is in nanoseconds since 1970, or 0.
	since           int64
	watchOnly, once bool
}

func runCommand(g *cli.Globals) *cobra.Command {
	var (
		o              options
		login          cli.ServiceLogin
		since, metrics string
	)
	cmd := &cobra.Command{
		Use:   "run RESOURCE",
		Short: "Run the connector: charge jobs, and manage accounts and limits",
		Long: `run connects the Slurm cluster of this host to a resource, until it is interrupted. In each round it
charges the jobs that have ended, reserves money for further jobs, and sets it as the limit of each
paying account. It also creates an account for each project, with the project's members.

It requires Meter on the resource, Read on the projects, and a Unix user who is an operator in Slurm.
A second connector for the resource stands by until the first has been silent for 2 minutes.`,
		Example: `  acquired slurm run /resource/hpc
  acquired slurm run /resource/hpc --watch-only --since 2027-01-01`,
		Args: cli.Arguments(1, 1, "RESOURCE"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := o.complete(args[0], since); err != nil {
				return err
			}
			ctx, log := cmd.Context(), slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
			client, _, err := login.Connect(ctx, g, log)
			if err != nil {
				return err
			}
			defer client.Close()
			c, err := newConnector(o, client, log)
			if err != nil {
				return err
			}
			if metrics != "" {
				server, err := c.metrics.serve(metrics)
				if err != nil {
					return cli.Usage("--metrics: %w", err)
				}
				defer server.Close()
			}
			return cli.HintVisible(c.serve(ctx))
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.plan, "plan", defaultPlan, "the plan, which must charge only for the measure billing")
	flags.StringVar(&o.top, "top", defaultTop, "the Slurm account below which the connector manages accounts")
	flags.StringVar(&o.users, "users", defaultUsers, "members below this directory are added to Slurm, by the last part of their path")
	flags.UintVar(&o.ahead, "ahead", 10, "percentage of a project's remaining funds to reserve, so that new jobs start at once")
	cli.DurationVar(flags, &o.interval, "interval", 30*time.Second, "pause between rounds, 1s to 1m")
	cli.DurationVar(flags, &o.rescanEvery, "rescan", 24*time.Hour, "how often to search the last 40 days for jobs that Slurm recorded late")
	flags.StringVar(&since, "since", "", "also charge jobs that ended since this time: "+cli.InstantForm+" (default: the first round ever)")
	flags.BoolVar(&o.watchOnly, "watch-only", false, "only charge jobs; reserve nothing, and change nothing in Slurm")
	flags.BoolVar(&o.once, "once", false, "run one round and exit")
	flags.StringVar(&metrics, "metrics", "", "HOST:PORT on which to serve Prometheus metrics at /metrics")
	login.Register(flags, "connector")
	return cmd
}

func (o *options) complete(resource, since string) (err error) {
	if o.resource, err = cli.ParsePath(resource); err != nil {
		return err
	}
	if o.users, err = parseUsers(o.users); err != nil {
		return err
	}
	switch o.since, err = cli.ParseInstant("since", since, time.Now()); {
	case err != nil:
		return err
	case o.since > time.Now().UnixNano():
		return cli.Usage("--since %s is in the future", since)
	case !validAccount.MatchString(o.top):
		return cli.Usage("--top %q: an account has up to 42 characters a-z, 0-9 and _.-", o.top)
	case o.ahead > 100:
		return cli.Usage("--ahead %d: it is a percentage, at most 100", o.ahead)
	case o.interval < time.Second || o.interval > time.Minute:
		return cli.Usage("--interval %v: it must be between 1s and 1m", o.interval)
	}
	return nil
}

// serve runs rounds until the context ends. It returns only errors of its setup, which a retry
// would not solve.
func (c *connector) serve(ctx context.Context) error {
	if err := c.checkRights(ctx); err != nil {
		return err
	}
	var active string // the connector that was last seen working
	for first := true; ; first = false {
		err := c.step(ctx)
		switch holder := leaseHolder(err); {
		case ctx.Err() != nil:
			return nil
		case c.once, first && (errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied) || errors.Is(err, fault.Invalid)):
			return err
		case holder != "":
			if active != holder {
				c.log.InfoContext(ctx, "standing by while another connector runs", "resource", c.resource, "connector", holder)
			}
			active = holder
		case err != nil:
			c.log.ErrorContext(ctx, "the round failed", "error", err)
		case active != c.name:
			active = c.name
			c.log.InfoContext(ctx, "the connector is running", "resource", c.resource, "name", c.name)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(c.interval):
		}
	}
}

// checkRights refuses a Unix user from whom Slurm would silently hide jobs, or refuse changes.
func (c *connector) checkRights(ctx context.Context) error {
	config, err := readConfig(ctx)
	if err != nil || c.watchOnly && config["PrivateData"] == "none" {
		return err
	}
	f, err := checkOperator(ctx, config)
	if err == nil && f != nil {
		return cli.WithHint(errors.New(f.Problem), "%s", f.Fix)
	}
	return err
}
