package slurm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"path"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file imports balances. An account's balance is the unused part of its billing limit in Slurm, and its project
// gets that amount as an allocation. A project's books are its existing allocations and usage. The connector's position
// is the time up to which it has charged jobs.

// balanceGrants turns what is left of Slurm's billing limits into allocations.
type balanceGrants struct {
	resource, plan, from string
	end                  int64
	update               bool

	asset string
	// price is per billing second, and scale is the number of the asset's decimals.
	price *big.Rat
	scale int

	// balances has those of the accounts, without the jobs that had not ended at asOf.
	balances map[string]ownBalance
	asOf     time.Time
	progress connector.Progress
	// awaitsConnector reports whether the connector has no position, as far as the caller can tell.
	awaitsConnector bool
	// books has the books that readBooks read before the first grant, by project. funded has the bound projects that
	// have a balance.
	books  map[string]*award.Books
	funded map[string]bool
}

// ownBalance is an account's balance without the balances of its subaccounts, in billing seconds.
type ownBalance struct{ limit, left, overdraft, tolerance int64 }

// sshareRounding is how many billing seconds are lost, because Slurm shows used and running time in whole minutes.
const sshareRounding = 120

// readBalances computes the balances to grant. It subtracts from Slurm's usage the jobs that the connector will still
// charge, so that they do not count twice.
func (b *balanceGrants) readBalances(ctx context.Context, c *client.Client, cluster string, accounts []connector.Account, warnings io.Writer) error {
	if b.resource == "" {
		return nil
	}
	if err := b.readPrice(ctx, c); err != nil {
		return err
	}
	b.progress = connector.Progress{Resource: b.resource, Plan: b.plan}
	errPosition := b.progress.Read(ctx, c)
	chargedUntil := b.progress.ChargedUntil()
	if errors.Is(errPosition, fault.Denied) && hasNoConnector(ctx, c, cluster) {
		errPosition = nil
	}
	b.awaitsConnector = chargedUntil.IsZero() && errPosition == nil
	asOf := cmp.Or(chargedUntil, time.Now()).Truncate(time.Second)
	failed, errFailed := connector.ReadFailedUsage(ctx, c, b.resource, asOf)
	for _, err := range []error{errPosition, errFailed} {
		if errors.Is(err, fault.Denied) {
			fmt.Fprintf(warnings, "warning: jobs that have ended and are not charged yet will count twice, until you import with --update: %v\n", err)
		} else if err != nil {
			return err
		}
	}
	if err := connector.AddUncharged(ctx, accounts, asOf, failed); err != nil {
		return err
	}
	b.setBalances(accounts, asOf)
	return nil
}

// hasNoConnector reports whether the cluster is known to have no connector. Unlike reading the position, it works
// without the Meter permission.
func hasNoConnector(ctx context.Context, c *client.Client, cluster string) bool {
	listed, err := c.Usage.SchedulerAccounts(ctx, &pb.SchedulerAccountsRequest{Cluster: cluster})
	return err == nil && !slices.ContainsFunc(listed.Accounts, func(a *pb.SchedulerAccount) bool { return a.ConnectorMode != "none" })
}

func (b *balanceGrants) setBalances(accounts []connector.Account, asOf time.Time) {
	inSeconds, unused := slices.Clone(accounts), slices.Clone(accounts)
	for i, a := range accounts {
		if a.Balance >= 0 {
			minutes := min(a.Balance, math.MaxInt64/128) - a.Overdraft // leaves room for the conversion
			seconds := 60*minutes + a.Uncharged
			inSeconds[i].Balance = max(0, seconds)
			inSeconds[i].Overdraft = max(0, -seconds)
			unused[i].Balance = 60 * min(a.Limit, math.MaxInt64/128)
		}
	}
	own, limits := connector.OwnBalances(inSeconds), connector.OwnBalances(unused)
	b.balances, b.asOf = make(map[string]ownBalance), asOf
	for _, a := range inSeconds {
		if left, ok := own[a.Name]; ok {
			b.balances[a.Name] = ownBalance{limit: limits[a.Name], left: left, overdraft: a.Overdraft, tolerance: min(a.Uncharged, sshareRounding)}
		}
	}
}

func (b *balanceGrants) checkFlags() (err error) {
	if b.resource == "" && b.end == 0 && b.from == "" && !b.update {
		return nil
	}
	if b.resource == "" || b.end == 0 {
		if b.update {
			return cli.Usage("--update requires both --allocations RESOURCE and --end")
		}
		return cli.Usage("allocations require both --allocations RESOURCE and --end")
	}
	if !strings.Contains(b.resource, "/") {
		b.resource = "/resource/" + b.resource
	}
	if b.resource, err = cli.ParsePath(b.resource); err != nil {
		return err
	}
	if b.from == "" {
		b.from = path.Join(poolDirectory, strings.TrimPrefix(b.resource, "/resource/"))
	}
	b.from, err = cli.ParsePath(b.from)
	return err
}

// readPrice finds the current price of a billing second, in the asset of the source.
func (b *balanceGrants) readPrice(ctx context.Context, c *client.Client) error {
	source, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: b.from})
	if err != nil {
		return err
	}
	_, decimals, _ := strings.Cut(source.Balance, ".")
	b.asset, b.scale = source.Asset, len(decimals)
	prices, err := connector.ReadPrices(ctx, c, b.resource, b.asset)
	b.price = prices[b.plan]
	if err != nil || b.price != nil {
		return err
	}
	return cli.Usage("the plan %s of %s has no price for the metric %s in %s, the asset of %s: choose another with --plan", b.plan, b.resource, connector.Measure, b.asset, b.from)
}

// amountFor returns the price of billing seconds, rounded down to the asset's decimals.
func (b *balanceGrants) amountFor(seconds int64) *big.Rat {
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(b.scale)), nil)
	exact := new(big.Rat).Mul(b.price, new(big.Rat).SetInt(new(big.Int).Mul(big.NewInt(seconds), unit)))
	minor := new(big.Int).Quo(exact.Num(), exact.Denom())
	return new(big.Rat).SetFrac(minor, unit)
}

// readBooks returns the books of an account's project. Its first call reads the books of all funded projects, before
// any grant is made. After a grant to a parent project, a subproject's free jobs would look like the parent's debts,
// although the subproject's own allocation will pay them.
func (im *importer) readBooks(ctx context.Context, result *importedAccount) (*award.Books, error) {
	b := &im.grants
	if b.books == nil {
		b.books, b.funded = make(map[string]*award.Books), make(map[string]bool)
		for account, project := range im.bound {
			if _, ok := b.balances[account]; ok && !im.managed[account] {
				b.funded[project] = true
			}
		}
		for project := range b.funded {
			books := &award.Books{Project: project, AsOf: b.asOf, Funded: b.funded}
			err := books.Read(ctx, im.client)
			if errors.Is(err, fault.Unavailable) {
				return nil, err
			}
			if err == nil { // otherwise the project's own row reports the error
				b.books[project] = books
			}
		}
	}
	if books := b.books[result.Project]; books != nil {
		return books, nil
	}
	books := &award.Books{Project: result.Project, AsOf: b.asOf, Funded: b.funded}
	if result.Created {
		return books, nil
	}
	return books, books.Read(ctx, im.client)
}

// prepareFirstRound sets the connector's position to the time of the balances. Otherwise, jobs that end before the
// connector first starts would be free.
func (im *importer) prepareFirstRound(ctx context.Context, cluster string) error {
	b := &im.grants
	if im.DryRun || len(b.balances) == 0 || !b.progress.CanStart() {
		return nil
	}
	b.awaitsConnector = false
	return b.progress.StartAt(ctx, im.client, cluster, b.asOf)
}

// adviseOnFirstRound prints how to start the connector, if prepareFirstRound could not set its position.
func (im *importer) adviseOnFirstRound() {
	b := &im.grants
	wasSet := func(a importedAccount) bool { return a.Granted != "" || b.update && a.Difference != "" }
	if b.awaitsConnector && !im.DryRun && slices.ContainsFunc(im.Accounts, wasSet) {
		const advice = "hint: to charge the jobs that end from now on, start the connector with: acquired slurm run %s --observe --since %s\n"
		fmt.Fprintf(im.warnings, advice, b.resource, b.asOf.UTC().Format(time.RFC3339))
	}
}

// importBalance gives a project the balance of its account, or reports how its allocations differ.
func (im *importer) importBalance(ctx context.Context, result *importedAccount) error {
	b := &im.grants
	books, err := im.readBooks(ctx, result)
	if err != nil {
		return err
	}
	if b.update && !im.DryRun {
		isOutdated, err := books.Settle(ctx, im.client)
		if isOutdated {
			err = books.Read(ctx, im.client)
		}
		if err != nil {
			return err
		}
	}
	own := b.balances[result.Account]
	balance := &award.Award{
		Project: result.Project, Source: b.from, Asset: b.asset, Resources: []string{b.resource}, End: b.end,
		Amount: b.amountFor(own.left), Used: b.amountFor(own.overdraft), Text: award.BalanceText(result.Account, im.cluster),
	}
	finding := books.CompareBalance(balance, b.amountFor(own.tolerance))
	for _, warning := range books.Warnings {
		fmt.Fprintln(im.warnings, "warning:", warning)
	}
	if !im.DryRun && (finding.Kind == award.Missing || b.update) {
		if err := finding.Apply(ctx, im.client); err != nil {
			return err
		}
		err := award.RecordLimit(ctx, im.client, result.Project, b.resource, b.amountFor(own.limit))
		if err != nil && !errors.Is(err, fault.Denied) {
			return err
		}
	}
	switch finding.Kind {
	case award.Missing:
		result.Granted = finding.Cost().FloatString(b.scale) + " " + b.asset
		if finding.Beside != "" {
			fmt.Fprintf(im.warnings, "warning: %s also has allocation %s: if Slurm's limit stands for it, the balance counts twice\n", result.Project, finding.Beside)
		}
	case award.Differs:
		result.Difference = finding.Detail
	}
	return nil
}
