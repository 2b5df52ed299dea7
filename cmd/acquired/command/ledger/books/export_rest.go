package books

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/journal"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// writeEnd writes the current state, unless --until-index is set, and then the end marker.
func (x *exporter) writeEnd(ctx context.Context) error {
	if x.request.UntilIndex == 0 {
		if err := x.writeCurrentState(ctx); err != nil {
			return err
		}
	}
	now := x.request.UntilIndex == 0 && !x.journalGrew
	return x.write(journal.AppendEnd(nil, journal.End{Entries: x.entries, Now: now, Incomplete: x.incomplete, Sum: x.sum.String()}))
}

// writeCurrentState writes the assets and accounts that are still missing from the export, the open holds, the
// documents and the closed periods.
func (x *exporter) writeCurrentState(ctx context.Context) error {
	until, err := indexOf(x.request.Cursor)
	if err != nil {
		return err
	}
	if x.coversAllAccounts() {
		if err := x.writeRemainingAssets(ctx); err != nil {
			return err
		}
	}
	request := &pb.AccountsRequest{Under: x.request.Under, Limit: bookkeeping.PageSize}
	for page, err := range client.Pages(ctx, x.client.Ledger.Accounts, request) {
		if errors.Is(err, fault.NotFound) {
			break // every account below the path has been deleted
		}
		if err != nil {
			return err
		}
		if err := x.writeRemainingAccounts(page.Accounts); err != nil {
			return err
		}
	}
	under := cmp.Or(x.request.Under, string(ledger.Accounts))
	if err := x.writeHolds(ctx, under, until); err != nil {
		return err
	}
	if err := x.writeDocuments(ctx, under, until); err != nil {
		return err
	}
	if x.coversAllAccounts() {
		if err := x.writePeriods(ctx, until); err != nil {
			return err
		}
	}
	if !x.hasOpen {
		x.journalGrew, err = x.hasEntries(ctx, x.request.Cursor)
	}
	return err
}

// coversAllAccounts reports whether the export includes every account.
func (x *exporter) coversAllAccounts() bool {
	return x.request.Under == "" || x.request.Under == string(ledger.Accounts)
}

// checkPath returns NotFound if the exported path has neither accounts nor entries. Otherwise a misspelled
// path would silently produce an empty file.
func (x *exporter) checkPath(ctx context.Context) error {
	if x.coversAllAccounts() {
		return nil
	}
	_, listErr := x.client.Ledger.Accounts(ctx, &pb.AccountsRequest{Under: x.request.Under, Limit: 1})
	if !errors.Is(listErr, fault.NotFound) {
		return listErr
	}
	wasUsed, err := x.hasEntries(ctx, "")
	if err == nil && !wasUsed {
		return listErr
	}
	return err
}

// checkCursor rejects a cursor beyond the end of the journal. The entries that are later written before that
// cursor would be missing from every part.
func (x *exporter) checkCursor(ctx context.Context) error {
	index, err := indexOf(x.request.Cursor)
	if err != nil || index == 0 {
		return nil // the beginning, or an invalid cursor that the first request will reject
	}
	request := &pb.JournalRequest{Under: x.request.Under, Cursor: strconv.FormatUint(index-1, 10), Limit: 1}
	// A lagging node may not have reached the index, so try again with the latest state.
	for _, ctx := range []context.Context{ctx, client.WithRead(ctx, client.Latest)} {
		page, err := x.client.Ledger.Journal(ctx, request)
		if err != nil {
			return err
		}
		if reached, err := indexOf(page.Cursor); err != nil || reached >= index {
			return err
		}
	}
	return cli.WithHint(fault.Conflict.New("cursor %s is past the end of the journal", x.request.Cursor),
		"use a cursor from this cluster: the one that the last export printed, or the INDEX.COUNTER of an entry")
}

// indexOf returns the log index in a cursor.
func indexOf(cursor string) (uint64, error) {
	index, _, _ := strings.Cut(cursor, ".")
	return strconv.ParseUint(index, 10, 64)
}

// hasEntries reports whether there are entries after the cursor.
func (x *exporter) hasEntries(ctx context.Context, cursor string) (bool, error) {
	request := &pb.JournalRequest{Under: x.request.Under, Cursor: cursor, Limit: 1}
	for page, err := range client.Pages(ctx, x.client.Ledger.Journal, request) {
		if err != nil || len(page.Entries) > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

func (x *exporter) writeRemainingAssets(ctx context.Context) error {
	totals, err := x.client.Ledger.TrialBalance(ctx, &pb.TrialBalanceRequest{})
	if err != nil {
		return err
	}
	var text []byte
	for _, t := range totals.Assets {
		if x.isNew(exportKey{asset: t.Asset}) {
			text = x.format.AppendAsset(text, journal.Asset{Code: t.Asset, Scale: t.Scale})
		}
	}
	return x.write(text)
}

// writeRemainingAccounts writes the accounts that have not been written yet, or have changed since.
func (x *exporter) writeRemainingAccounts(accounts []*pb.AccountResponse) error {
	var text []byte
	for _, a := range accounts {
		if asset := (exportKey{asset: a.Asset}); !x.coversAllAccounts() && x.isNew(asset) {
			x.named[asset] = nameWritten{}
			text = x.format.AppendAsset(text, journal.Asset{Code: a.Asset, Scale: journal.ScaleOf(a.Balance.Balance)})
		}
		if x.named[exportKey{a.Path, a.Asset}] != writtenOf(a) {
			text = x.format.AppendAccount(text, exportedAccount(a))
		}
	}
	return x.write(text)
}

func (x *exporter) writePeriods(ctx context.Context, until uint64) error {
	answer, err := x.client.Ledger.Periods(ctx, &pb.PeriodsRequest{})
	if err != nil {
		return err
	}
	var text []byte
	for _, p := range answer.Periods {
		if p.Index > until {
			continue
		}
		text = journal.AppendPeriod(text, journal.Period{Name: p.Name, Until: p.UntilUnixNanos})
	}
	return x.write(text)
}
