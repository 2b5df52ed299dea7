package swfimport

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	ledgercli "acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/swf"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// reconciliation is the import's report. It compares the charges computed from the log with the ledger.
type reconciliation struct {
	Log     string `json:"log"`
	Records uint64 `json:"records"`
	// Charged and Skipped add up to Records.
	Charged        uint64            `json:"charged"`
	Skipped        uint64            `json:"skipped"`
	SkippedReasons map[string]uint64 `json:"skipped_reasons"`
	Users          int               `json:"users"`
	CoreSeconds    uint64            `json:"core_seconds"`
	Price          string            `json:"price"`
	Per            string            `json:"per"`
	// Total is the amount that all users paid for the log's jobs, rounded down once per user and price.
	// ChargedNow is the part of it that this run charged.
	Total      string `json:"total"`
	ChargedNow string `json:"charged_now"`
	Asset      string `json:"asset"`
	// Created counts the jobs that this run charged, and Existing those that were charged already. They add up
	// to Charged.
	Created  uint64 `json:"charges_created"`
	Existing uint64 `json:"charges_existing"`
	// Changed counts the existing charges whose job has since changed in the log. Repriced counts those that
	// were made at another price.
	Changed  uint64 `json:"charges_changed"`
	Repriced uint64 `json:"charges_repriced"`
	// Backdated counts the created charges that are effective when their job ended. Extended counts those that
	// needed more than their hold.
	Backdated uint64 `json:"charges_backdated"`
	Extended  uint64 `json:"holds_extended"`
	// MostHolds is the largest number of the log's holds that were open at the same time.
	MostHolds int `json:"holds_at_once"`
	// TrialBalance is "zero", or the asset's debits minus its credits.
	TrialBalance string `json:"trial_balance"`
	// OtherDebits counts the users' accounts that also have debits from outside this log.
	OtherDebits int `json:"accounts_with_other_debits"`
}

func (r *reconciliation) Table(w io.Writer) {
	cli.Row(w, "log", r.Log)
	cli.Row(w, "records", cli.Number(r.Records))
	cli.Row(w, "  charged", cli.Number(r.Charged))
	cli.Row(w, "  skipped", cli.Number(r.Skipped))
	for _, reason := range slices.Sorted(maps.Keys(r.SkippedReasons)) {
		cli.Row(w, "    "+reason, cli.Number(r.SkippedReasons[reason]))
	}
	cli.Row(w, "users", cli.Number(uint64(r.Users)))
	cli.Row(w, "core-seconds", cli.Number(r.CoreSeconds))
	cli.Row(w, "price", fmt.Sprintf("%s %s per %s", r.Price, r.Asset, r.Per))
	cli.Row(w, "total", r.Total+" "+r.Asset)
	cli.Row(w, "  charged now", r.ChargedNow+" "+r.Asset)
	cli.Row(w, "charges", fmt.Sprintf("%d created, %d existing", r.Created, r.Existing))
	if r.Changed > 0 {
		cli.Row(w, "  changed since", cli.Number(r.Changed))
	}
	if r.Repriced > 0 {
		cli.Row(w, "  at another price", cli.Number(r.Repriced))
	}
	cli.Row(w, "  backdated", cli.Number(r.Backdated))
	cli.Row(w, "holds extended", cli.Number(r.Extended))
	cli.Row(w, "holds at once", cli.Number(uint64(r.MostHolds)))
	cli.Row(w, "trial balance", r.TrialBalance)
	if r.OtherDebits > 0 {
		cli.Row(w, "accounts with other debits", cli.Number(uint64(r.OtherDebits)))
	}
}

// reconcile compares the ledger's balances with the computed charges. It reads at or after the index of the
// last charge, which a concurrent import of the same log may have made.
func (i *importer) reconcile(ctx context.Context) (*reconciliation, error) {
	if i.found.charged < uint64(len(i.log.jobs)) {
		if err := i.readLedger(ctx); err != nil {
			return nil, err
		}
	}
	done := i.summary()
	for user, logged := range i.log.users {
		other, err := i.compareUser(ctx, i.account(logged), i.found.users[user].paid)
		if err != nil {
			return nil, err
		}
		if other {
			done.OtherDebits++
		}
	}
	if err := i.comparePayee(ctx, i.found.received); err != nil {
		return nil, err
	}
	totals, err := bookkeeping.AssetOf(ctx, i.client, i.flags.asset)
	if err != nil {
		return nil, err
	}
	if totals == nil {
		return nil, fault.NotFound.New("asset %s no longer exists", i.flags.asset)
	}
	done.TrialBalance, err = describeTrialBalance(totals)
	return done, err
}

// summary returns the parts of the report that need no balances.
func (i *importer) summary() *reconciliation {
	total := i.found.paid()
	return &reconciliation{
		Log:            i.flags.name,
		Records:        i.log.records,
		Charged:        uint64(len(i.log.jobs)),
		Skipped:        i.log.skips(),
		SkippedReasons: i.log.skipped,
		Users:          len(i.log.users),
		CoreSeconds:    i.log.coreSeconds,
		Price:          i.flags.price,
		Per:            i.flags.per,
		Asset:          i.flags.asset,
		Created:        i.created,
		Existing:       i.existing,
		Changed:        i.found.changed,
		Repriced:       i.found.repriced,
		Backdated:      i.backdated,
		Extended:       i.extended,
		MostHolds:      i.log.maxConcurrentJobs(),
		Total:          swf.FormatMinor(total, i.scale),
		ChargedNow:     swf.FormatMinor(new(big.Int).Sub(total, i.paidBefore), i.scale),
	}
}

// compareUser compares a user's debits with the computed charges, and reports whether the account has other
// debits too. An account that this run opened must have no others, and none pending.
func (i *importer) compareUser(ctx context.Context, path string, computed *big.Int) (other bool, err error) {
	account, err := i.balance(ctx, path)
	if err != nil {
		return false, err
	}
	if i.fresh[path] {
		if _, err := i.compare(path, "pending debits", account.DebitsPending, new(big.Int)); err != nil {
			return false, err
		}
	}
	return i.compare(path, "debits", account.DebitsPosted, computed)
}

func (i *importer) comparePayee(ctx context.Context, total *big.Int) error {
	account, err := i.balance(ctx, i.flags.payee)
	if err != nil {
		return err
	}
	_, err = i.compare(i.flags.payee, "credits", account.CreditsPosted, total)
	return err
}

// compare records a mismatch if a counter is below the computed amount, or above it on an account that this
// run opened. It reports whether an older account has more than the computed amount.
func (i *importer) compare(path, what, booked string, computed *big.Int) (other bool, err error) {
	posted, err := bookkeeping.ParseMinor(booked)
	if err != nil {
		return false, fmt.Errorf("%s of %s: %w", what, path, err)
	}
	switch order := posted.Cmp(computed); {
	case order < 0, order > 0 && i.fresh[path]:
		i.mismatches = append(i.mismatches, fmt.Sprintf("%s has %s of %s, not %s",
			path, what, booked, swf.FormatMinor(computed, i.scale)))
		return false, nil
	default:
		return order > 0, nil
	}
}

func (i *importer) balance(ctx context.Context, path string) (*pb.BalanceResponse, error) {
	return i.client.Ledger.Balance(client.WithRead(ctx, client.Latest), &pb.BalanceRequest{Path: path})
}

// verify returns an error if the ledger does not match the computed charges.
func (i *importer) verify(done *reconciliation) error {
	const most = 5
	switch {
	case done.TrialBalance != "zero":
		return fault.Conflict.New("%s does not balance: debits minus credits are %s", done.Asset, done.TrialBalance)
	case done.Created+done.Existing != done.Charged:
		return fault.Conflict.New("the import does not add up: the cluster counts %d charges for %d jobs", done.Created+done.Existing, done.Charged)
	case len(i.mismatches) > 0:
		return fault.Conflict.New("%d accounts differ from the log: %s",
			len(i.mismatches), strings.Join(i.mismatches[:min(most, len(i.mismatches))], "; "))
	}
	return nil
}

// describeTrialBalance returns "zero", or the debits minus the credits.
func describeTrialBalance(t *pb.AssetTotals) (string, error) {
	if ledgercli.Balances(t) {
		return "zero", nil
	}
	difference := new(big.Int)
	for _, part := range []struct {
		amount string
		add    bool
	}{{t.DebitsPosted, true}, {t.DebitsPending, true}, {t.CreditsPosted, false}, {t.CreditsPending, false}} {
		minor, err := bookkeeping.ParseMinor(part.amount)
		if err != nil {
			return "", fmt.Errorf("totals of %s: %w", t.Asset, err)
		}
		if part.add {
			difference.Add(difference, minor)
		} else {
			difference.Sub(difference, minor)
		}
	}
	return swf.FormatMinor(difference, uint8(t.Scale)), nil
}
