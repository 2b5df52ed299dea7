package books

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// unfinishedKey is the metadata key that marks an account which an import has opened, but not yet given its
// limits.
const unfinishedKey = "acquired.import-unfinished"

// finishAccounts applies the file's limits, metadata and state to the accounts that this import or an earlier,
// unfinished one opened.
func (i *journalImporter) finishAccounts(ctx context.Context) error {
	unknown := 0
	for _, key := range i.books.keys {
		a := i.books.accounts[key]
		if a.State == "closed" && !a.unfinished() && a.existing.State == "frozen" {
			i.note("%s is frozen here, but closed in the source cluster: close it with acquired account close", a.Path)
		}
		if !a.unfinished() || a.State == "gone" && a.Empty() {
			continue
		}
		if a.Kind == "" || a.State == "gone" {
			unknown++
		}
		if err := i.finishAccount(ctx, a); err != nil {
			return fmt.Errorf("account %s: %w", a.Path, err)
		}
	}
	if unknown > 0 {
		i.note("%d accounts have no limits, because the file does not list any for them", unknown)
	}
	return nil
}

// finishAccount finishes one account. It sets no overdraft or ceiling if the imported balance would violate
// them. The unfinished mark is removed with the last change. Closing comes after that, because a closed
// account cannot be changed.
func (i *journalImporter) finishAccount(ctx context.Context, a *importedAccount) error {
	change := &pb.ChangeAccountRequest{Path: a.Path, Metadata: a.finalMetadata(), HoldOverdraft: proto.Bool(a.HoldOverdraft)}
	closes := a.State == "closed" && a.Empty()
	if a.State == "frozen" || closes {
		change.Frozen = proto.Bool(true)
	}
	if a.Kind != "" && a.State != "gone" {
		change.DailyLimit = proto.String(a.DailyLimit)
		i.setLimits(a, change)
	}
	if kind := a.kind(); a.Kind != "" && a.Kind != kind {
		i.note("%s is now a %s account, but was %s in the source cluster", a.Path, kind, a.Kind)
	}
	if a.State == "closed" && !closes {
		i.note("%s stays open: it was closed in the source cluster, but is not empty after the import", a.Path)
	}
	if i.done.DryRun {
		return nil
	}
	if err := i.sendChange(ctx, a, change); err != nil || !closes {
		return err
	}
	_, err := i.client.Ledger.CloseAccount(ctx, &pb.CloseAccountRequest{Path: a.Path})
	return err
}

// setLimits adds the file's overdraft and ceiling to the change, if the account's balance is within them.
func (i *journalImporter) setLimits(a *importedAccount, change *pb.ChangeAccountRequest) {
	if !a.withinLimits(i.books.assets[a.Asset].scale) {
		i.note("%s has no limits: its imported balance is outside the limits in the file", a.Path)
		return
	}
	change.Overdraft = proto.String(cmp.Or(a.Overdraft, "0"))
	change.Ceiling = proto.String(a.Ceiling)
}

// sendChange applies a change, in two requests if it has too much metadata for one.
func (i *journalImporter) sendChange(ctx context.Context, a *importedAccount, change *pb.ChangeAccountRequest) error {
	if err := i.openNeeded(ctx, a); err != nil {
		return err
	}
	if len(change.Metadata) > ledger.MaxMetadata {
		before := &pb.ChangeAccountRequest{Path: a.Path, Metadata: change.Metadata[:ledger.MaxMetadata-1]}
		if _, err := i.client.Ledger.ChangeAccount(ctx, before); err != nil {
			return err
		}
		change.Metadata = change.Metadata[ledger.MaxMetadata-1:]
	}
	_, err := i.client.Ledger.ChangeAccount(ctx, change)
	if change.Overdraft == nil || !errors.Is(err, fault.Conflict) {
		return err
	}
	// A concurrent transfer has moved the balance outside the limits.
	i.note("%s has no limits: %v", a.Path, err)
	change.Overdraft, change.Ceiling = nil, nil
	_, err = i.client.Ledger.ChangeAccount(ctx, change)
	return err
}

// finalMetadata returns the file's metadata, followed by the removal of unfinishedKey.
func (a *importedAccount) finalMetadata() (all []*pb.Metadatum) {
	for _, key := range slices.Sorted(maps.Keys(a.Metadata)) {
		if key == unfinishedKey {
			continue
		}
		all = append(all, &pb.Metadatum{Key: key, Value: a.Metadata[key]})
	}
	return append(all, &pb.Metadatum{Key: unfinishedKey})
}

// closePeriods closes the file's periods that end after the cluster's last closed period, so that final
// entries stay final.
func (i *journalImporter) closePeriods(ctx context.Context) error {
	for _, p := range i.books.periods {
		if p.Until <= i.closedUntil || i.done.DryRun {
			continue
		}
		if _, err := i.client.Ledger.ClosePeriod(ctx, &pb.ClosePeriodRequest{UntilUnixNanos: p.Until, Name: p.Name}); err != nil {
			return fmt.Errorf("period %s: %w", p.Name, err)
		}
	}
	return nil
}
