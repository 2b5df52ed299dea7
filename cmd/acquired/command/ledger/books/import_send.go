package books

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/journal"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// importListLength and importListSize limit the transfers and bytes in a list. A list is one command, and
	// should not delay others for long.
	importListLength = 1000
	importListSize   = 1 << 20
)

// importList is a batch of transfers. For each transfer, lines has its line number and holds has the hold that
// it was captured from, if any.
type importList struct {
	transfers []*pb.Transfer
	lines     []int
	holds     []string
	size      int
	ids       map[string]int
	// assets maps each account's path to its asset.
	assets map[string]string
	// uneven has the balances that the list leaves in transient accounts.
	uneven unevenAccounts
}

// importTransfers reads the file again, and imports its transfers in batches.
func (i *journalImporter) importTransfers(ctx context.Context) error {
	var list importList
	err := eachLine(ctx, i.file, i.books.file, func(line journal.Line) error {
		if line.Entry == nil || !journal.Posts(line.Entry) {
			return nil
		}
		t, err := i.transfer(line)
		if err != nil {
			return err
		}
		if !list.fits(t) {
			if err := i.importBatch(ctx, &list); err != nil {
				return err
			}
			list = importList{}
		}
		return i.addTransfer(&list, line, t)
	})
	if err != nil {
		return err
	}
	return i.importBatch(ctx, &list)
}

// transfer returns the transfer for a line, with the amount in the ledger's canonical form.
func (i *journalImporter) transfer(line journal.Line) (*pb.Transfer, error) {
	t := transferOf(line.Entry)
	scale := uint8(i.books.assets[t.Asset].scale)
	amount, err := money.Parse(t.Amount, scale)
	if err != nil {
		return nil, i.books.fieldError(line.Number, "amount", "%w", err)
	}
	t.Amount = amount.Format(scale)
	return t, nil
}

// fits reports whether t can join the list. It cannot if the list is full, or uses one of t's paths for
// another asset. While a transient account is not empty, the list may grow up to the ledger's own limit.
func (l *importList) fits(t *pb.Transfer) bool {
	for _, path := range []string{t.Debit, t.Credit} {
		if asset, ok := l.assets[path]; ok && asset != t.Asset {
			return false
		}
	}
	if len(l.uneven) > 0 {
		return len(l.transfers) < ledger.MaxTransfers
	}
	return len(l.transfers) < importListLength && (l.size == 0 || l.size+sizeInList(t) <= importListSize)
}

// sizeInList returns an upper bound on the bytes that a transfer adds to a request.
func sizeInList(t *pb.Transfer) int {
	const overhead = 1 + 3
	return proto.Size(t) + overhead
}

// addTransfer adds a transfer to a list, unless it is a duplicate. Concatenated parts may overlap.
func (i *journalImporter) addTransfer(l *importList, line journal.Line, t *pb.Transfer) error {
	at, ok := l.ids[t.Id]
	if !ok {
		i.appendTransfer(l, line.Number, line.Entry.Hold, t)
		return nil
	}
	if !proto.Equal(l.transfers[at], t) {
		return i.books.fieldError(line.Number, "id", "%s is already used by a different transfer on line %d", t.Id, l.lines[at])
	}
	i.done.Existing++
	return nil
}

// appendTransfer appends a transfer to a list.
func (i *journalImporter) appendTransfer(l *importList, line int, hold string, t *pb.Transfer) {
	if l.ids == nil {
		l.ids = make(map[string]int)
		l.assets = make(map[string]string)
		l.uneven = make(unevenAccounts)
	}
	l.ids[t.Id] = len(l.transfers)
	l.assets[t.Debit], l.assets[t.Credit] = t.Asset, t.Asset
	l.transfers = append(l.transfers, t)
	l.lines = append(l.lines, line)
	l.holds = append(l.holds, hold)
	l.size += sizeInList(t)
	debit, credit := i.parties(t)
	l.uneven.move(debit, credit, t.Amount, i.books.assets[t.Asset].scale)
}

// parties returns the two accounts of a transfer.
func (i *journalImporter) parties(t *pb.Transfer) (debit, credit *importedAccount) {
	return i.books.account(t.Debit, t.Asset), i.books.account(t.Credit, t.Asset)
}

// importBatch sends the list's transfers that the cluster lacks. It checks the funds first, because the
// cluster would store a refusal and use up the transfer's id for good.
func (i *journalImporter) importBatch(ctx context.Context, l *importList) error {
	if len(l.transfers) == 0 {
		return nil
	}
	missing, err := i.missingTransfers(ctx, l)
	if err != nil {
		return err
	}
	if err := i.checkFunds(ctx, missing); err != nil {
		return err
	}
	if len(missing.transfers) > 0 && !i.done.DryRun {
		if err := i.send(ctx, missing); err != nil {
			return err
		}
	} else {
		i.done.Created += uint64(len(missing.transfers))
	}
	i.progress.Show(int(i.done.Created + i.done.Existing))
	return nil
}

// missingTransfers returns the list's transfers that the cluster lacks. It fails if an id exists with other
// contents, or if a missing transfer captures a hold that is open in the cluster.
func (i *journalImporter) missingTransfers(ctx context.Context, l *importList) (*importList, error) {
	existing, err := i.lookUpTransfers(ctx, l.transfers)
	if err != nil {
		return nil, err
	}
	missing := &importList{}
	for at, t := range l.transfers {
		made := existing[t.Id]
		if hold := l.holds[at]; made == nil && hold != "" && i.openHere[journal.HoldID(hold)] {
			return nil, cli.WithHint(fault.Conflict.New("%s, line %d: cannot import transfer %s: the file says that it was captured from hold %s, which is open in the cluster",
				i.books.file, l.lines[at], t.Id, hold), "if more imports will follow, use --unfinished, which skips holds")
		}
		if made == nil {
			i.appendTransfer(missing, l.lines[at], l.holds[at], t)
			continue
		}
		if field, inCluster, inFile := differingField(made, t); field != "" {
			return nil, fault.Conflict.New("%s, line %d: %s: transfer %s already exists with %q, not %q",
				i.books.file, l.lines[at], field, t.Id, inCluster, inFile)
		}
		i.done.Existing++
	}
	return missing, nil
}

// lookUpTransfers returns the cluster's transfers with the same ids as the given ones, by id.
func (i *journalImporter) lookUpTransfers(ctx context.Context, transfers []*pb.Transfer) (map[string]*pb.Transfer, error) {
	made := make(map[string]*pb.Transfer)
	if len(transfers) == 0 {
		return made, nil
	}
	request := &pb.LookupRequest{}
	for _, t := range transfers {
		request.Ids = append(request.Ids, t.Id)
	}
	answer, err := i.client.Ledger.Lookup(ctx, request)
	if err != nil {
		return nil, err
	}
	for _, found := range answer.Transfers {
		made[found.Transfer.Id] = found.Transfer
	}
	return made, nil
}

// differingField returns the name and both values of the first field in which two transfers differ.
func differingField(made, t *pb.Transfer) (field, inCluster, inFile string) {
	for _, f := range []struct{ name, inCluster, inFile string }{
		{"debit", made.Debit, t.Debit},
		{"credit", made.Credit, t.Credit},
		{"asset", made.Asset, t.Asset},
		{"amount", made.Amount, t.Amount},
		{"effective", cli.FormatNanos(made.EffectiveUnixNanos), cli.FormatNanos(t.EffectiveUnixNanos)},
		{"description", made.Description, t.Description},
	} {
		if f.inCluster != f.inFile {
			return f.name, f.inCluster, f.inFile
		}
	}
	return "", "", ""
}

// send posts the transfers atomically.
func (i *journalImporter) send(ctx context.Context, l *importList) error {
	if err := i.openNeeded(ctx, i.accountsOf(l)...); err != nil {
		return err
	}
	answer, err := i.client.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: l.transfers})
	if err != nil {
		return i.withLineNumber(l, err)
	}
	i.done.Created += uint64(answer.Created)
	i.done.Existing += uint64(len(answer.Existing))
	return nil
}

// accountsOf returns the accounts of a list, with duplicates.
func (i *journalImporter) accountsOf(l *importList) (all []*importedAccount) {
	for _, t := range l.transfers {
		debit, credit := i.parties(t)
		all = append(all, debit, credit)
	}
	return all
}

// withLineNumber adds the file and line of the refused transfer to an error.
func (i *journalImporter) withLineNumber(l *importList, err error) error {
	refused, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return err
	}
	position, badPosition := strconv.Atoi(refused.Details["position"])
	if badPosition != nil || position < 0 || position >= len(l.lines) {
		return err
	}
	return fmt.Errorf("%s, line %d: %w", i.books.file, l.lines[position], err)
}
