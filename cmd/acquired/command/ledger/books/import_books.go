package books

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"acquired/cmd/acquired/cli"
	ledgercli "acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/journal"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// journalBooks is the result of the first pass over a file. Its size depends on the number of accounts and
// open holds, not on the number of entries.
type journalBooks struct {
	file string
	// assets and accounts have all that the file names. codes and keys list them in file order.
	assets   map[string]*importedAsset
	accounts map[exportKey]*importedAccount
	codes    []string
	keys     []exportKey
	// first is the first entry, or nil.
	first *pb.JournalEntry

	posted, skipped uint64
	skippedKinds    map[string]uint64
	// linked counts the posted entries of refunds, exchanges, invoices and cheques, which become plain
	// transfers.
	linked uint64
	// latest is the posted entry with the latest effective time, or nil. It is on line latestLine.
	latest     *pb.JournalEntry
	latestLine int
	// parts counts the concatenated exports, and after is the cursor at which the first began.
	parts int
	after string

	// holds, documents and periods are the state at the end of the last part. documents has counts by kind and
	// state, and open names the first maxNotes documents that are not final.
	holds []*importedHold
	// jobHolds counts the holds for jobs, which are not imported.
	jobHolds  int
	documents map[string]uint64
	open      []string
	periods   []importedPeriod

	// begun is set while a part lacks its end marker. end is the last part's marker.
	begun bool
	end   *journal.End
	// index and counter identify the last entry. uneven has the balances that the entries at that index leave
	// in transient accounts.
	index   uint64
	counter uint32
	uneven  unevenAccounts
	// overlap is set if the entries are out of journal order, so that some may appear twice.
	overlap bool
}

type importedAsset struct {
	// scale is from the asset's line if declared is set, and otherwise the most decimal places of any amount.
	scale    uint32
	declared bool
	// exists is set if the cluster has the asset.
	exists bool
	// line is the line that the scale comes from.
	line int
}

type importedHold struct {
	journal.Hold
	line int
	// exists is set if the cluster has the hold.
	exists bool
	// missingDelegate is the file's delegate, if the cluster has no such principal.
	missingDelegate string
}

type importedPeriod struct {
	journal.Period
	line int
}

// readBooks reads and validates the whole file. It returns a usage error for invalid contents, and a conflict
// for times that are too far in the future.
func readBooks(ctx context.Context, file *os.File, name string) (*journalBooks, error) {
	b := &journalBooks{
		file: name, assets: make(map[string]*importedAsset), accounts: make(map[exportKey]*importedAccount),
		skippedKinds: make(map[string]uint64), documents: make(map[string]uint64), uneven: make(unevenAccounts),
	}
	err := eachLine(ctx, file, name, b.add)
	b.finishIndex()
	switch {
	case err != nil:
		return b, err
	case b.begun:
		err := cli.Usage("%s has no end marker: its export was interrupted, or lines are missing", name)
		return b, cli.WithHint(err, "resume the export with acquired ledger export --after")
	case len(b.codes) == 0:
		return b, cli.Usage("%s is empty", name)
	}
	if err := b.checkAmounts(); err != nil {
		return b, err
	}
	return b, b.checkTimes(time.Now().UnixNano())
}

// eachLine calls do for each line of the file, from its beginning.
func eachLine(ctx context.Context, file *os.File, name string, do func(journal.Line) error) error {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return cli.Usage("%s must be a regular file, or - for standard input, because it is read twice: %w", name, err)
	}
	reader := journal.NewReader(file, name)
	for {
		line, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return &cli.UsageError{Err: err}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := do(line); err != nil {
			return err
		}
	}
}

func (b *journalBooks) add(line journal.Line) error {
	switch {
	case line.Begins:
		b.parts++
		if b.parts == 1 {
			b.after = line.After
		}
		b.begun, b.end = true, nil
		b.forgetOpen()
	case line.End != nil:
		b.begun, b.end = false, line.End
		if !line.End.Now {
			b.forgetOpen()
		}
	case line.Page != "":
	case line.Asset != nil:
		return b.addAsset(line.Number, line.Asset)
	case line.Account != nil:
		return b.addAccount(line.Number, *line.Account)
	case line.Hold != nil:
		return b.addHold(line.Number, line.Hold)
	case line.Document != nil:
		b.addDocument(line.Document)
	case line.Period != nil:
		b.periods = append(b.periods, importedPeriod{*line.Period, line.Number})
	default:
		return b.addEntry(line.Number, line.Entry)
	}
	return nil
}

// forgetOpen discards the holds, documents and periods read so far, which are out of date.
func (b *journalBooks) forgetOpen() {
	b.holds, b.jobHolds, b.periods, b.open = nil, 0, nil, nil
	clear(b.documents)
}

func (b *journalBooks) addAsset(line int, a *journal.Asset) error {
	known := b.asset(line, a.Code)
	if known.declared && known.scale != a.Scale {
		return b.fieldError(line, "scale", "asset %s has scale %d here, but scale %d on line %d", a.Code, a.Scale, known.scale, known.line)
	}
	if known.scale > a.Scale {
		return b.fieldError(line, "scale", "asset %s has scale %d here, but an earlier amount has %d decimals: the scale must cover every amount in the file", a.Code, a.Scale, known.scale)
	}
	*known = importedAsset{scale: a.Scale, declared: true, line: line}
	return nil
}

func (b *journalBooks) asset(line int, code string) *importedAsset {
	if b.assets[code] == nil {
		b.assets[code] = &importedAsset{line: line}
		b.codes = append(b.codes, code)
	}
	return b.assets[code]
}

// addAccount records an account. If the file describes it more than once, the last description wins.
func (b *journalBooks) addAccount(line int, a journal.Account) error {
	b.asset(line, a.Asset)
	key := exportKey{a.Path, a.Asset}
	known := b.accounts[key]
	if known == nil {
		known = &importedAccount{Account: a, line: line}
		b.accounts[key] = known
		b.keys = append(b.keys, key)
	}
	if a.Kind != "" {
		known.Account = a
	}
	return nil
}

func (b *journalBooks) addHold(line int, h *journal.Hold) error {
	for _, path := range []string{h.Debit, h.Credit} {
		if err := b.addAccount(line, journal.Account{Path: path, Asset: h.Asset}); err != nil {
			return err
		}
	}
	if strings.Contains(h.ID, "#") {
		b.jobHolds++
		return nil
	}
	b.holds = append(b.holds, &importedHold{Hold: *h, line: line})
	return nil
}

func (b *journalBooks) addDocument(d *journal.Document) {
	b.documents[d.Kind+" "+d.State]++
	if (d.State == "open" || d.State == "overdue") && len(b.open) < maxNotes {
		b.open = append(b.open, d.Kind+" "+d.ID)
	}
}

func (b *journalBooks) addEntry(line int, e *pb.JournalEntry) error {
	if b.first == nil {
		b.first = e
	}
	if cmp.Or(cmp.Compare(e.Index, b.index), cmp.Compare(e.Counter, b.counter)) <= 0 {
		b.overlap = true
	}
	if e.Index != b.index {
		b.finishIndex()
	}
	b.index, b.counter = e.Index, e.Counter
	asset := b.asset(line, e.Asset)
	digits := journal.ScaleOf(e.Amount)
	if asset.declared && digits > asset.scale {
		return b.fieldError(line, "amount", "%s has %d decimals, but asset %s allows %d", e.Amount, digits, e.Asset, asset.scale)
	}
	asset.scale = max(asset.scale, digits)
	for _, path := range []string{e.Debit, e.Credit} {
		if err := b.addAccount(line, journal.Account{Path: path, Asset: e.Asset}); err != nil {
			return err
		}
	}
	if !journal.Posts(e) {
		b.skipped++
		b.skippedKinds[e.Kind]++
		return nil
	}
	b.posted++
	if b.latest == nil || effectiveOf(e) > effectiveOf(b.latest) {
		b.latest, b.latestLine = e, line
	}
	if e.Of != "" || e.Document != "" {
		b.linked++
	}
	b.uneven.move(b.account(e.Debit, e.Asset), b.account(e.Credit, e.Asset), e.Amount, ledger.MaxScale)
	return nil
}

func (b *journalBooks) account(path, asset string) *importedAccount {
	return b.accounts[exportKey{path, asset}]
}

// finishIndex marks the transient accounts that the entries at one index did not leave empty. The file lacks
// some of their entries.
func (b *journalBooks) finishIndex() {
	for a := range b.uneven {
		a.keepsBalance = true
	}
	clear(b.uneven)
}

// checkAmounts validates the accounts' limits and the holds' amounts, once all scales are known. It also
// checks that each path ends up with only one asset.
func (b *journalBooks) checkAmounts() error {
	stays := make(map[string]*importedAccount)
	for _, key := range b.keys {
		a := b.accounts[key]
		for _, limit := range []struct{ field, amount string }{
			{"overdraft", a.Overdraft}, {"ceiling", a.Ceiling}, {"daily_limit", a.DailyLimit},
		} {
			if limit.amount == "" || limit.amount == ledgercli.Unlimited {
				continue
			}
			if err := b.checkAmount(a.line, limit.field, limit.amount, a.Asset); err != nil {
				return err
			}
		}
		if a.State == "gone" {
			continue
		}
		if other := stays[a.Path]; other != nil {
			return b.fieldError(a.line, "asset", "account %s holds %s here, but %s on line %d: an account can hold only one asset",
				a.Path, a.Asset, other.Asset, other.line)
		}
		stays[a.Path] = a
	}
	for _, h := range b.holds {
		if err := b.checkAmount(h.line, "remaining", h.Remaining, h.Asset); err != nil {
			return err
		}
	}
	return nil
}

func (b *journalBooks) checkAmount(line int, field, amount, asset string) error {
	if _, err := money.Parse(amount, uint8(b.assets[asset].scale)); err != nil {
		return b.fieldError(line, field, "%w", err)
	}
	return nil
}

// checkTimes rejects times that the cluster would refuse only in the middle of the import: transfers and
// periods in the future, holds that last too long, and periods that are out of order.
func (b *journalBooks) checkTimes(now int64) error {
	if e := b.latest; e != nil && effectiveOf(e) > now {
		return fault.Conflict.New("%s, line %d: transfer %s is dated %s, which is in the future (it is now %s)",
			b.file, b.latestLine, journal.TransferID(e), cli.FormatNanos(effectiveOf(e)), cli.FormatNanos(now))
	}
	for _, h := range b.holds {
		if h.Expires-now > ledger.MaxLifetime+int64(bookkeeping.MaxClockSkew) {
			return fault.Conflict.New("%s, line %d: hold %s expires at %s, more than ten years from now (%s)",
				b.file, h.line, h.ID, cli.FormatNanos(h.Expires), cli.FormatNanos(now))
		}
	}
	for i, p := range b.periods {
		if i > 0 && p.Until <= b.periods[i-1].Until {
			return b.fieldError(p.line, "until", "period %q ends at %s, but must end after the period on line %d, which ends at %s",
				p.Name, cli.FormatNanos(p.Until), b.periods[i-1].line, cli.FormatNanos(b.periods[i-1].Until))
		}
		if p.Until > now {
			return fault.Conflict.New("%s, line %d: cannot close period %q: it ends at %s, which is in the future (it is now %s)",
				b.file, p.line, p.Name, cli.FormatNanos(p.Until), cli.FormatNanos(now))
		}
	}
	return nil
}

// fieldError returns a usage error for a field that is inconsistent with the rest of the file.
func (b *journalBooks) fieldError(line int, field, format string, args ...any) error {
	return cli.Usage("%s, line %d: %s: "+format, append([]any{b.file, line, field}, args...)...)
}
