package swfimport

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	ledgercli "acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/swf"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// prepare compares the log with the ledger, and returns the accounts that must be opened. It changes nothing,
// and fails early if the cluster would refuse a charge.
func (i *importer) prepare(ctx context.Context) (missing []string, err error) {
	if err := i.findAsset(ctx); err != nil {
		return nil, err
	}
	if i.price, err = swf.ParsePrice(i.flags.price, i.scale); err != nil {
		return nil, err
	}
	if i.closedUntil, err = bookkeeping.ClosedUntil(ctx, i.client); err != nil {
		return nil, err
	}
	accounts, missing, err := i.findAccounts(ctx)
	if err != nil {
		return nil, err
	}
	if err := i.readLedger(ctx); err != nil {
		return nil, err
	}
	i.paidBefore = i.found.paid()
	for _, note := range slices.Concat(i.log.repeated, i.found.changeNotes) {
		fmt.Fprintln(i.notes, note)
	}
	return missing, i.checkAllFunds(accounts)
}

// createMissing creates the asset, if necessary, and opens the missing accounts.
func (i *importer) createMissing(ctx context.Context, missing []string) error {
	if !i.assetExists {
		if err := bookkeeping.CreateAsset(ctx, i.client, i.notes, i.flags.asset, i.flags.scale); err != nil {
			return err
		}
	}
	i.fresh = make(map[string]bool)
	for _, path := range missing {
		if err := i.openAccount(ctx, path); err != nil {
			return err
		}
	}
	return nil
}

// findAsset reads the scale of the asset, if the asset exists.
func (i *importer) findAsset(ctx context.Context) error {
	i.scale = uint8(i.flags.scale)
	totals, err := bookkeeping.AssetOf(ctx, i.client, i.flags.asset)
	if err != nil || totals == nil {
		return err
	}
	if i.flags.scaleGiven && totals.Scale != i.flags.scale {
		return fault.Conflict.New("asset %s has scale %d, not %d", i.flags.asset, totals.Scale, i.flags.scale)
	}
	i.scale, i.assetExists = uint8(totals.Scale), true
	return nil
}

// findAccounts returns the accounts of the payee and all users, and the paths of the missing ones. It returns
// a missing account as it will be once opened, and checks that the others hold the right asset.
func (i *importer) findAccounts(ctx context.Context) (accounts []*pb.AccountResponse, missing []string, err error) {
	paths := []string{i.flags.payee}
	for _, user := range i.log.users {
		if i.account(user) == i.flags.payee {
			return nil, nil, cli.Usage("--to %s cannot receive the charges: it is the account of user %s in the log", i.flags.payee, user.name())
		}
		paths = append(paths, i.account(user))
	}
	accounts, err = bookkeeping.AskAccounts(client.WithRead(ctx, client.Latest), i.client, paths)
	if err != nil {
		return nil, nil, err
	}
	found := make(map[string]bool, len(accounts))
	for _, account := range accounts {
		found[account.Path] = true
		if account.Asset != i.flags.asset {
			return nil, nil, fault.Conflict.New("account %s holds %s, not %s", account.Path, account.Asset, i.flags.asset)
		}
	}
	for _, path := range paths {
		if found[path] {
			continue
		}
		account, err := i.plannedAccount(path)
		if err != nil {
			return nil, nil, err
		}
		accounts = append(accounts, account)
		missing = append(missing, path)
	}
	return accounts, missing, nil
}

// plannedAccount returns a missing account as it will be once this import has opened it.
func (i *importer) plannedAccount(path string) (*pb.AccountResponse, error) {
	zero := money.Amount{}.Format(i.scale)
	account := &pb.AccountResponse{
		Path: path, Asset: i.flags.asset, State: "open", Overdraft: zero,
		Balance: &pb.BalanceResponse{DebitsPosted: zero, CreditsPosted: zero, DebitsPending: zero, CreditsPending: zero},
	}
	if path == i.flags.payee {
		return account, nil
	}
	account.Overdraft = i.flags.overdraft
	if i.flags.overdraft == ledgercli.Unlimited {
		return account, nil
	}
	overdraft, err := money.Parse(i.flags.overdraft, i.scale)
	if err != nil {
		return nil, cli.Usage("--overdraft: %w", err)
	}
	account.Overdraft = overdraft.Format(i.scale)
	return account, nil
}

// openAccount opens an account. A user's account starts without funds, so its holds need the overdraft, which
// format 10 must be told. It is not an error if a concurrent import has opened the account since prepare.
func (i *importer) openAccount(ctx context.Context, path string) error {
	request := &pb.OpenAccountRequest{Path: path, Asset: i.flags.asset}
	if path != i.flags.payee {
		request.Overdraft, request.HoldOverdraft = i.flags.overdraft, true
	}
	_, err := i.client.Ledger.OpenAccount(ctx, request)
	if errors.Is(err, fault.Exists) {
		found, lookupErr := bookkeeping.AskAccounts(client.WithRead(ctx, client.Latest), i.client, []string{path})
		if lookupErr == nil && len(found) == 1 && found[0].Asset == i.flags.asset {
			return nil
		}
	}
	if err != nil {
		return err
	}
	i.fresh[path] = true
	if path == i.flags.payee {
		fmt.Fprintf(i.notes, "opened account %s\n", path)
	}
	return nil
}
