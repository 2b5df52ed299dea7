package swfimport

import (
	"context"
	"errors"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	ledgercli "acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/swf"
	"acquired/proto/fault"
)

// maxScale is the largest number of decimal places that an asset can have.
const maxScale = 18

// importFlags holds the command's argument and flags.
type importFlags struct {
	file string
	// prefix is the parent path of the users' accounts, and payee is the account that is paid.
	prefix, payee string
	asset         string
	// scale is the number of decimal places to use if the asset must be created.
	scale      uint32
	scaleGiven bool
	price, per string
	overdraft  string
	// name identifies the log in the ids of its steps.
	name string
	// batch is how many steps go in one request.
	batch int
	// start overrides the log's start time. yes skips the confirmation.
	start       string
	dryRun, yes bool
}

// logName matches a valid log name. Its length leaves room in a step's id for "swf:", ":", a job number and
// ":receipt".
var logName = argtype.LazyRegexp(`^[A-Za-z0-9._~:/@+-]{1,90}$`)

// complete validates the flags, and fills in the default log name.
func (f *importFlags) complete() error {
	for _, account := range []struct {
		flag string
		path *string
	}{{"from", &f.prefix}, {"to", &f.payee}} {
		trimmed := strings.TrimRight(*account.path, "/")
		if !strings.HasPrefix(trimmed, ledgercli.AccountFolder) {
			return cli.Usage("--%s %q is not a path below %s", account.flag, *account.path, ledgercli.AccountFolder)
		}
		*account.path = trimmed
	}
	if f.name == "" {
		f.name = strings.TrimPrefix(f.prefix, ledgercli.AccountFolder)
	}
	if !logName().MatchString(f.name) {
		return cli.Usage("--log %q must be 1 to 90 characters of A-Z a-z 0-9 and ._~:/@+-", f.name)
	}
	if f.batch < maxEventSteps || f.batch > ledgercli.MaxSteps {
		return cli.Usage("--batch must be from %[2]d to %[3]d, not %[1]d", f.batch, maxEventSteps, ledgercli.MaxSteps)
	}
	if f.scale > maxScale {
		return cli.Usage("--scale must be from 0 to %[2]d, not %[1]d", f.scale, maxScale)
	}
	price, err := swf.ParsePrice(f.price, 0)
	if err != nil {
		return cli.Usage("--price: %w", err)
	}
	if price.IsZero() {
		return cli.Usage("--price must be above 0, not %s", f.price)
	}
	return nil
}

// Command returns the command "ledger import-swf".
func Command(g *cli.Globals) *cobra.Command {
	flags := importFlags{per: "core-hour", overdraft: ledgercli.Unlimited, scale: 2, batch: ledgercli.MaxSteps}
	cmd := &cobra.Command{
		Use:   "import-swf FILE --asset CODE --price AMOUNT --from PREFIX --to PATH",
		Short: "Charge users for the jobs in a Standard Workload Format log",
		Long: `import-swf charges the jobs in a Standard Workload Format log, plain or gzipped, in the order in which
they were submitted and ended:

  - At submission, it reserves the cost of the requested time from the user's account,
    PREFIX/user-ID, for PATH. Without a requested time, it reserves 1.5 times the cost of the run time.
  - At the end, it captures the actual cost, releases the rest and issues a receipt. Each user pays
    total core-seconds times the price, rounded down once.

A charge is effective when its job ended. If that time is unknown or in a closed period, the charge is
effective now; import-swf warns about this first, and asks for confirmation at a terminal. It creates
the asset and any missing accounts.

A job is identified by its number, user and submission time. Importing the same or a longer log again
never charges a job twice, even at a new price. If a charged job has changed in the log, import-swf
reports it and keeps the original charge. A different job with the same number is charged.

A hold has the id swf:LOG:JOB, or swf:LOG:JOB~2 for the second job with that number. Its steps add
:more, :use and :receipt. The hold of an unfinished job expires after 30 days.

The timeout is 5 minutes, unless --timeout is set.`,
		Example: "  acquired ledger import-swf nasa.swf.gz --asset USD --price 0.05 --per core-hour --from /account/nasa --to /account/centre",
		Args:    cli.Arguments(1, 1, "FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			flags.file = args[0]
			flags.scaleGiven = cmd.Flags().Changed("scale")
			if err := flags.complete(); err != nil {
				return err
			}
			return importLog(g, cmd, &flags)
		},
	}
	cmd.Flags().StringVar(&flags.asset, "asset", "", "asset to charge in; created if missing")
	argtype.DeclareFlag(cmd.Flags(), "asset", argtype.Asset)
	cmd.Flags().StringVar(&flags.price, "price", "", "price per unit; may have more decimal places than the asset")
	argtype.DeclareFlag(cmd.Flags(), "price", argtype.Price)
	cmd.Flags().Var(&cli.Choice[string]{Value: &flags.per, Allowed: []string{"core-hour"}}, "per", "the unit that the price is for: core-hour")
	cmd.Flags().StringVar(&flags.prefix, "from", "", "parent path of the users' accounts")
	argtype.DeclareFlag(cmd.Flags(), "from", argtype.ExactAccount)
	cmd.Flags().StringVar(&flags.payee, "to", "", "account that is paid")
	argtype.DeclareFlag(cmd.Flags(), "to", argtype.ExactAccount)
	cmd.Flags().StringVar(&flags.overdraft, "overdraft", flags.overdraft, `overdraft of new user accounts, or "unlimited"`)
	argtype.DeclareFlag(cmd.Flags(), "overdraft", argtype.Amount)
	cmd.Flags().StringVar(&flags.name, "log", "", "name of the log in ids (default: PREFIX without /account/)")
	cmd.Flags().Uint32Var(&flags.scale, "scale", flags.scale, "decimal places of the asset, if it is created")
	cmd.Flags().StringVar(&flags.start, "start", "", "the log's start time, if it is missing or wrong: 2027-01-31 or 2027-01-31T15:04:05Z"+argtype.InstantHelp)
	argtype.DeclareFlag(cmd.Flags(), "start", argtype.Time)
	cmd.Flags().BoolVar(&flags.dryRun, "dry-run", false, "show what would be charged, without charging")
	cmd.Flags().BoolVar(&flags.yes, "yes", false, "do not ask before charging jobs whose charges cannot be back-dated")
	cmd.Flags().IntVar(&flags.batch, "batch", flags.batch, "holds, captures and receipts per atomic request, 3 to 1000")
	for _, name := range []string{"asset", "price", "from", "to"} {
		cli.RequireFlag(cmd, name)
	}
	return cmd
}

// importLog runs the command. It reads the whole log before it changes anything.
func importLog(g *cli.Globals, cmd *cobra.Command, flags *importFlags) error {
	if !g.Flags.Changed("timeout") {
		g.Timeout = bookkeeping.ImportTimeout
	}
	log, err := readJobLog(cmd.Context(), flags.file)
	if err != nil {
		return err
	}
	if flags.start != "" {
		start, err := cli.ParseInstant("start", flags.start, time.Now())
		if err != nil {
			return err
		}
		if err := log.setStart(start / int64(time.Second)); err != nil {
			return err
		}
	}
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	i := &importer{
		client: c, flags: flags, log: log, began: time.Now(),
		notes: cmd.ErrOrStderr(), progress: cli.NewProgress(cmd.ErrOrStderr(), "jobs charged", len(log.jobs)),
	}
	done, err := i.run(cmd.Context(), cmd.InOrStdin())
	if err != nil {
		return err
	}
	if err := g.Output.Show(cmd.OutOrStdout(), done); err != nil {
		return err
	}
	if flags.dryRun {
		return nil
	}
	return i.verify(done)
}

// importer charges one log.
type importer struct {
	client *client.Client
	flags  *importFlags
	log    *jobLog
	// began is the time when the import started.
	began time.Time
	// notes receives messages for the user.
	notes    io.Writer
	progress *cli.Progress

	price       swf.Price
	scale       uint8
	assetExists bool
	// closedUntil is the end of the last closed period. No charge can take effect before it.
	closedUntil int64
	// fresh has the accounts that this run opened, which should have no other entries.
	fresh map[string]bool
	// found is the part of the log that the ledger has, and pending lists the events that it lacks.
	found   foundJobs
	pending []event

	// These counters are reported in the reconciliation's fields of the same names.
	created, existing, backdated, extended uint64
	// paidBefore is the total charged for the log before this run.
	paidBefore *big.Int
	// mismatches describes each balance that differs from the computed charges.
	mismatches []string
}

// run imports the log, or only plans the import in a dry run, and returns the report.
func (i *importer) run(ctx context.Context, in io.Reader) (*reconciliation, error) {
	missing, err := i.prepare(ctx)
	if err != nil {
		return nil, err
	}
	if err := i.confirmDates(ctx, in); err != nil {
		return nil, err
	}
	if i.flags.dryRun {
		return i.plan()
	}
	if err := i.createMissing(ctx, missing); err != nil {
		return nil, err
	}
	err = i.chargeAll(ctx)
	i.progress.End()
	switch {
	case errors.Is(err, fault.Insufficient), errors.Is(err, fault.Conflict), errors.Is(err, fault.Exhausted):
		return nil, cli.WithHint(err, "%d of %d jobs are confirmed as charged; the id of a refused step cannot be reused: put the remaining jobs in a separate file, and import it with another --log NAME", i.created+i.existing, len(i.log.jobs))
	case err != nil:
		return nil, cli.WithHint(err, "%d of %d jobs are confirmed as charged; run the same command again to continue",
			i.created+i.existing, len(i.log.jobs))
	}
	return i.reconcile(ctx)
}

// plan summarizes what an import would charge.
func (i *importer) plan() (*reconciliation, error) {
	done := i.summary()
	now := new(big.Int)
	for c, err := range i.charges() {
		if err != nil {
			return nil, err
		}
		if c.event.ends() {
			done.Created++
			now.Add(now, c.used)
		}
	}
	done.Existing = i.found.charged
	done.ChargedNow = swf.FormatMinor(now, i.scale)
	done.Total = swf.FormatMinor(now.Add(now, i.paidBefore), i.scale)
	done.TrialBalance = "not charged: this was a dry run"
	return done, nil
}

// account returns the path of a user's account.
func (i *importer) account(user logUser) string {
	return i.flags.prefix + "/user-" + user.name()
}

// readJobLog opens and reads the log.
func readJobLog(ctx context.Context, path string) (*jobLog, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	defer file.Close()
	log, err := collectJobs(ctx, swf.NewReader(file))
	if err != nil && ctx.Err() == nil {
		return nil, cli.Usage("%s: %w", filepath.Base(path), err)
	}
	return log, err
}
