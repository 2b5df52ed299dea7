package books

import (
	"context"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	ledgercli "acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// prepare compares the file with the cluster, and returns an error if they conflict.
func (i *journalImporter) prepare(ctx context.Context) error {
	if err := i.refuseOwn(ctx); err != nil {
		return err
	}
	if err := i.findAssets(ctx); err != nil {
		return err
	}
	if err := i.findAccounts(ctx); err != nil {
		return err
	}
	if err := i.findHolds(ctx); err != nil {
		return err
	}
	var err error
	if i.closedUntil, err = bookkeeping.ClosedUntil(ctx, i.client); err != nil {
		return err
	}
	for _, period := range i.books.periods {
		if period.Until > i.closedUntil {
			i.done.Periods++
		}
	}
	return nil
}

// refuseOwn rejects a journal that was exported from this cluster. The first entry of each step would be
// recognized, but its further entries would be posted again under import ids.
func (i *journalImporter) refuseOwn(ctx context.Context) error {
	first := i.books.first
	if first == nil {
		return nil
	}
	request := &pb.JournalRequest{Cursor: strconv.FormatUint(first.Index-1, 10), UntilIndex: first.Index}
	for page, err := range client.Pages(ctx, i.client.Ledger.Journal, request) {
		if err != nil {
			return err
		}
		for _, e := range page.Entries {
			if proto.Equal(e, first) {
				return cli.WithHint(fault.Conflict.New("cannot import %s: it was exported from this same cluster, and its first entry, %s, is already at index %d",
					i.books.file, e.Id, e.Index), "to export only the entries that another cluster lacks, use acquired ledger export --after")
			}
		}
	}
	return nil
}

// findAssets counts the assets that are missing and compares the scales of the
// others.
func (i *journalImporter) findAssets(ctx context.Context) error {
	totals, err := i.client.Ledger.TrialBalance(ctx, &pb.TrialBalanceRequest{})
	if err != nil {
		return err
	}
	scales := make(map[string]uint32)
	for _, t := range totals.Assets {
		scales[t.Asset] = t.Scale
		i.hasAccounts = i.hasAccounts || t.Accounts > 0
	}
	for _, code := range i.books.codes {
		asset := i.books.assets[code]
		scale, exists := scales[code]
		switch {
		case !exists:
			i.done.Assets++
			continue
		case asset.declared && asset.scale != scale, asset.scale > scale:
			return fault.Conflict.New("%s, line %d: asset %s has scale %d in the file, but %d in the cluster", i.books.file, asset.line, code, asset.scale, scale)
		}
		asset.scale, asset.exists = scale, true
	}
	return nil
}

// findAccounts counts the accounts that are missing and compares the assets of
// the others.
func (i *journalImporter) findAccounts(ctx context.Context) error {
	lines := make(map[string]*importedAccount)
	var paths []string
	for _, key := range i.books.keys {
		a := i.books.accounts[key]
		if lines[key.path] == nil {
			lines[key.path] = a
			paths = append(paths, key.path)
		}
		if a.State == "gone" {
			i.done.Passing++
		} else {
			i.done.Accounts++
		}
	}
	if !i.hasAccounts {
		return nil
	}
	found, err := bookkeeping.AskAccounts(ctx, i.client, paths)
	if err != nil {
		return err
	}
	for _, answer := range found {
		a := i.books.account(answer.Path, answer.Asset)
		if a == nil {
			a = lines[answer.Path]
			return fault.Conflict.New("%s, line %d: account %s holds %s in the file, but %s in the cluster",
				i.books.file, a.line, a.Path, a.Asset, answer.Asset)
		}
		a.existing, a.holdOverdraft = answer, answer.HoldOverdraft
		if err := i.setStanding(a, answer); err != nil {
			return err
		}
		if a.State != "gone" {
			i.done.Accounts--
		}
	}
	return nil
}

// createMissing creates the missing assets and accounts. It leaves ephemeral accounts and reused paths to
// openNeeded.
func (i *journalImporter) createMissing(ctx context.Context) error {
	for _, code := range i.books.codes {
		asset := i.books.assets[code]
		if asset.exists {
			continue
		}
		if err := bookkeeping.CreateAsset(ctx, i.client, i.notes, code, asset.scale); err != nil {
			return fmt.Errorf("asset %s: %w", code, err)
		}
	}
	deletedPaths := i.books.deletedPaths()
	for _, key := range i.books.keys {
		a := i.books.accounts[key]
		if a.existing == nil && a.kind() != "ephemeral" && !deletedPaths[a.Path] {
			if err := i.openAccount(ctx, a); err != nil {
				return err
			}
		}
	}
	return nil
}

// deletedPaths returns the paths of the file's deleted accounts. A later account at such a path cannot be
// opened until the earlier one is gone.
func (b *journalBooks) deletedPaths() map[string]bool {
	all := make(map[string]bool)
	for _, a := range b.accounts {
		if a.State == "gone" {
			all[a.Path] = true
		}
	}
	return all
}

// openAccount opens an account without limits, and marks it as unfinished. The file's limits could refuse its
// entries, if the journal is partial or the limits have changed over time.
func (i *journalImporter) openAccount(ctx context.Context, a *importedAccount) error {
	_, err := i.client.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{
		Path: a.Path, Asset: a.Asset, Kind: a.kind(), Overdraft: ledgercli.Unlimited, Owner: a.Owner,
		Metadata: []*pb.Metadatum{{Key: unfinishedKey, Value: "yes"}},
	})
	if err != nil {
		return fmt.Errorf("account %s: %w", a.Path, err)
	}
	a.opened = true
	return nil
}

// openNeeded opens any of the accounts that do not exist at the moment. An ephemeral account may need to be
// reopened, because the command that empties it also deletes it.
func (i *journalImporter) openNeeded(ctx context.Context, accounts ...*importedAccount) error {
	if i.done.DryRun {
		return nil
	}
	missing := make(map[string]*importedAccount)
	var paths []string
	for _, a := range accounts {
		mayBeMissing := a.existing == nil && !a.opened || a.kind() == "ephemeral"
		if mayBeMissing && missing[a.Path] == nil {
			missing[a.Path] = a
			paths = append(paths, a.Path)
		}
	}
	found, err := bookkeeping.AskAccounts(ctx, i.client, paths)
	if err != nil {
		return err
	}
	for _, answer := range found {
		if answer.Asset == missing[answer.Path].Asset {
			delete(missing, answer.Path)
		}
	}
	for _, path := range paths {
		if a := missing[path]; a != nil {
			if err := i.openAccount(ctx, a); err != nil {
				return err
			}
		}
	}
	return nil
}
