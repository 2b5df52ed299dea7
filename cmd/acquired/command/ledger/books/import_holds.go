package books

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/journal"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// findHolds looks up the cluster's open holds on the file's accounts, and which of the file's holds exist.
func (i *journalImporter) findHolds(ctx context.Context) error {
	i.openHere = make(map[string]bool)
	for _, key := range i.books.keys {
		a := i.books.accounts[key]
		if a.existing == nil || strings.Trim(a.existing.Balance.DebitsPending+a.existing.Balance.CreditsPending, "0.") == "" {
			continue
		}
		err := bookkeeping.EachHold(ctx, i.client, &pb.HoldsRequest{Account: a.Path}, func(h *pb.HoldResponse) { i.openHere[h.Id] = true })
		if err != nil {
			return err
		}
	}
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(bookkeeping.ParallelCalls)
	for _, h := range i.books.holds {
		calls.Go(func() error { return i.findHold(ctx, h) })
	}
	return calls.Wait()
}

func (i *journalImporter) findHold(ctx context.Context, h *importedHold) error {
	answer, err := i.client.Ledger.Hold(ctx, &pb.HoldRequest{Id: journal.HoldID(h.ID)})
	if errors.Is(err, fault.NotFound) {
		return i.findDelegate(ctx, h)
	}
	if err != nil {
		return err
	}
	for _, f := range []struct{ name, inCluster, inFile string }{
		{"debit", answer.Debit, h.Debit}, {"credit", answer.Credit, h.Credit}, {"asset", answer.Asset, h.Asset},
	} {
		if f.inCluster != f.inFile {
			return fault.Conflict.New("%s, line %d: %s: hold %s already exists with %q, not %q",
				i.books.file, h.line, f.name, h.ID, f.inCluster, f.inFile)
		}
	}
	h.exists = true
	return nil
}

// findDelegate removes a hold's delegate if the cluster has no such principal, because a hold can only be
// delegated to one that exists.
func (i *journalImporter) findDelegate(ctx context.Context, h *importedHold) error {
	if h.Delegate == "" {
		return nil
	}
	_, err := i.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: h.Delegate})
	if !errors.Is(err, fault.NotFound) {
		return err
	}
	h.missingDelegate, h.Delegate = h.Delegate, ""
	return nil
}

// holdsInOrder returns the holds in the order in which to place them. Those that may not use the overdraft
// at format 10 come first, because they need the account's own funds.
func (b *journalBooks) holdsInOrder() []*importedHold {
	return slices.SortedStableFunc(slices.Values(b.holds), func(a, b *importedHold) int {
		switch {
		case a.Overdraft == b.Overdraft:
			return 0
		case b.Overdraft:
			return -1
		}
		return 1
	})
}

// longestHold is the maximum lifetime of an imported hold, in nanoseconds. It allows for a cluster whose clock
// is behind.
const longestHold = ledger.MaxLifetime - int64(bookkeeping.MaxClockSkew)

// placeHolds places each open hold with its remaining amount and its original expiry.
func (i *journalImporter) placeHolds(ctx context.Context) error {
	now := time.Now().UnixNano()
	for _, h := range i.books.holdsInOrder() {
		switch {
		case h.exists:
			i.done.HoldsExisting++
			continue
		case h.Expires <= now:
			i.done.HoldsExpired++
			i.note("hold %s is not placed: it expired at %s", h.ID, cli.FormatNanos(h.Expires))
			continue
		case h.Expires > now+longestHold:
			i.note("hold %s expires at %s, not %s: a hold can last at most ten years", h.ID, cli.FormatNanos(now+longestHold), cli.FormatNanos(h.Expires))
			h.Expires = now + longestHold
		}
		if err := i.placeHold(ctx, h); err != nil {
			return err
		}
		i.done.HoldsPlaced++
		if h.missingDelegate != "" {
			i.note("hold %s has no delegate: there is no %s", h.ID, h.missingDelegate)
		}
		if h.Document != "" {
			i.note("hold %s was created from document %s, but is no longer linked to it", h.ID, h.Document)
		}
	}
	return nil
}

func (i *journalImporter) placeHold(ctx context.Context, h *importedHold) error {
	debit, credit := i.books.account(h.Debit, h.Asset), i.books.account(h.Credit, h.Asset)
	if err := i.refreshStandings(ctx, debit, credit); err != nil {
		return err
	}
	remaining := minorOf(h.Remaining, i.books.assets[h.Asset].scale)
	overdraft := h.Overdraft || debit.Own.Cmp(remaining) < 0
	reservation := &pb.Transfer{Id: h.ID, Debit: h.Debit, Credit: h.Credit, Asset: h.Asset, Amount: h.Remaining}
	if err := i.simulate(h.line, reservation, true); err != nil {
		return err
	}
	if !i.done.DryRun {
		if err := i.sendHold(ctx, h, debit, credit, overdraft); err != nil {
			return fmt.Errorf("%s, line %d: %w", i.books.file, h.line, err)
		}
	}
	return nil
}

// sendHold places a hold. At format 10, a hold may use the overdraft only if its account's setting allows that, so
// sendHold first changes the setting of an unfinished account if necessary.
func (i *journalImporter) sendHold(ctx context.Context, h *importedHold, debit, credit *importedAccount, overdraft bool) error {
	if err := i.openNeeded(ctx, debit, credit); err != nil {
		return err
	}
	if debit.unfinished() && debit.holdOverdraft != overdraft {
		change := &pb.ChangeAccountRequest{Path: debit.Path, HoldOverdraft: proto.Bool(overdraft)}
		if _, err := i.client.Ledger.ChangeAccount(ctx, change); err != nil {
			return err
		}
		debit.holdOverdraft = overdraft
	}
	_, err := i.client.Ledger.Op(ctx, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{
		Id: journal.HoldID(h.ID), Debit: h.Debit, Credit: h.Credit, Amount: h.Remaining, ExpiresUnixNanos: h.Expires,
		Delegate: h.Delegate, Description: h.Description,
	}}}}})
	return err
}
