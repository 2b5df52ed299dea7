package books

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/journal"
	pb "acquired/proto/acquired/v1"
)

// ImportCommand returns the command "ledger import".
func ImportCommand(g *cli.Globals) *cobra.Command {
	var flags importJournalFlags
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import an exported journal into another cluster",
		Long: `import replays an exported journal in this cluster. FILE holds the JSON lines of ledger export; "-" is
standard input, which is first copied to a temporary file.

Imports are idempotent, so you can resume an interrupted one by running it again. Each transfer gets
the id of its original step, or import:PART:ID for a step's further entries.

It imports:
  - Missing assets and accounts. New accounts get their limits, metadata and state at the end; existing
    accounts keep their own.
  - A transfer for each entry that moved money, with its effective time and description. Refunds,
    exchanges, and invoice and cheque payments become transfers too. Each can be refunded in full,
    regardless of earlier refunds.
  - Finally, if the file is complete: the remainder of open holds, and closed periods, which can never
    be reopened. --unfinished leaves limits, holds and periods for a later import.

Closed holds and documents are only counted, because only the cluster that signed a document can
honour it. Every entry gets the import's log time, so an account with a daily limit may be unable to
spend until tomorrow.

Nothing changes if a line is invalid or in the future, or if an existing account cannot cover its
holds. Transfers are sent in batches of up to 1000 or 1 MiB, and a batch that an account cannot cover
is not sent.

--dry-run shows what would be created, skipped or refused. It does not check your permissions: the
import requires Read, Write, Admin and Spend on /account. It counts entries twice if concatenated
parts overlap.`,
		Example: `  acquired ledger import journal.jsonl --dry-run
  acquired ledger import journal.jsonl
  acquired --context old ledger export | acquired --context new ledger import -`,
		Args: cli.Arguments(1, 1, "FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runImport(g, cmd, args[0], flags)
		},
	}
	cmd.Flags().BoolVar(&flags.dryRun, "dry-run", false, "show what would be imported, without changing anything")
	cmd.Flags().BoolVar(&flags.unfinished, "unfinished", false,
		"skip limits, holds and closed periods, because a later export will be imported")
	return cmd
}

type importJournalFlags struct {
	dryRun, unfinished bool
	// rehearsal marks a dry run that fails only where the real import is certain to fail.
	rehearsal bool
}

// importedJournal is the import's report.
type importedJournal struct {
	File   string `json:"file"`
	DryRun bool   `json:"dry_run"`
	// Entries is the sum of Posted and Skipped.
	Entries      uint64            `json:"entries"`
	Posted       uint64            `json:"posted"`
	Skipped      uint64            `json:"skipped"`
	SkippedKinds map[string]uint64 `json:"skipped_kinds"`
	// Assets and Accounts count those that the cluster lacked.
	Assets   int `json:"assets_created"`
	Accounts int `json:"accounts_opened"`
	// Passing counts the ephemeral accounts that no longer existed at the end of the export.
	Passing int `json:"accounts_gone"`
	// Created and Existing add up to Posted.
	Created  uint64 `json:"transfers_created"`
	Existing uint64 `json:"transfers_existing"`
	// These count the file's open holds. HoldsExpired have expired since the export.
	HoldsPlaced   int `json:"holds_placed"`
	HoldsExisting int `json:"holds_existing"`
	HoldsExpired  int `json:"holds_expired"`
	HoldsLeftOut  int `json:"holds_left_out"`
	// Periods counts the file's closed periods that were still open in this cluster.
	Periods int `json:"periods_closed"`
	// Documents counts the documents by kind and state. None is imported.
	Documents map[string]uint64 `json:"documents_left_out"`
	// Notes describe how the result differs from the source cluster.
	Notes []string `json:"notes"`
}

func (d *importedJournal) Table(w io.Writer) {
	created, placed, closed := "created", "placed", "closed"
	if d.DryRun {
		created, placed, closed = "to be created", "to be placed", "to be closed"
	}
	cli.Row(w, "file", d.File)
	cli.Row(w, "entries", cli.Number(d.Entries))
	cli.Row(w, "  posted", cli.Number(d.Posted))
	cli.Row(w, "  skipped", cli.Number(d.Skipped))
	for _, kind := range slices.Sorted(maps.Keys(d.SkippedKinds)) {
		cli.Row(w, "    "+kind, cli.Number(d.SkippedKinds[kind]))
	}
	cli.Row(w, "assets", fmt.Sprintf("%d %s", d.Assets, created))
	cli.Row(w, "accounts", fmt.Sprintf("%d %s", d.Accounts, created))
	if d.Passing > 0 {
		cli.Row(w, "  gone", strconv.Itoa(d.Passing))
	}
	cli.Row(w, "transfers", fmt.Sprintf("%d %s, %d existing", d.Created, created, d.Existing))
	if d.HoldsPlaced+d.HoldsExisting+d.HoldsExpired+d.HoldsLeftOut > 0 {
		cli.Row(w, "holds", fmt.Sprintf("%d %s, %d existing, %d expired, %d left out",
			d.HoldsPlaced, placed, d.HoldsExisting, d.HoldsExpired, d.HoldsLeftOut))
	}
	if d.Periods > 0 {
		cli.Row(w, "periods", fmt.Sprintf("%d %s", d.Periods, closed))
	}
	if len(d.Documents) > 0 {
		cli.Row(w, "documents", fmt.Sprintf("%d left out", sumOf(d.Documents)))
	}
	for _, kind := range slices.Sorted(maps.Keys(d.Documents)) {
		cli.Row(w, "  "+kind, cli.Number(d.Documents[kind]))
	}
	for _, note := range d.Notes {
		cli.Row(w, "note", cli.Printable(note))
	}
	switch {
	case d.Assets+d.Accounts+d.HoldsPlaced+d.Periods > 0 || d.Created > 0:
	case d.DryRun:
		cli.Row(w, "result", "there is nothing to make")
	default:
		cli.Row(w, "result", "nothing was made: all of it stands")
	}
}

func sumOf(counts map[string]uint64) (sum uint64) {
	for _, n := range counts {
		sum += n
	}
	return sum
}

// runImport reads the file twice: first to validate all of it, and then to import it.
func runImport(g *cli.Globals, cmd *cobra.Command, path string, flags importJournalFlags) error {
	if !g.Flags.Changed("timeout") {
		g.Timeout = bookkeeping.ImportTimeout
	}
	file, name, err := openRereadable(cmd.InOrStdin(), path)
	if err != nil {
		return err
	}
	defer file.Close()
	books, err := readBooks(cmd.Context(), file, name)
	if err != nil {
		return err
	}
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	i := newJournalImporter(c, file, books, cmd.ErrOrStderr(), flags)
	if err := i.run(cmd.Context()); err != nil {
		return err
	}
	return g.Output.Show(cmd.OutOrStdout(), &i.done)
}

// openRereadable opens a file that can be read twice, and returns its name for messages. It copies standard
// input ("-") to a temporary file, which only the user can read and which disappears when it is closed.
func openRereadable(in io.Reader, path string) (file *os.File, name string, err error) {
	if path != "-" {
		if file, err = os.Open(path); err != nil {
			return nil, "", &cli.UsageError{Err: err}
		}
		return file, path, nil
	}
	if file, err = os.CreateTemp("", "acquired-*"); err != nil {
		return nil, "", &cli.UsageError{Err: err}
	}
	err = os.Remove(file.Name())
	if err == nil {
		_, err = io.Copy(file, in)
	}
	if err != nil {
		_ = file.Close()
		return nil, "", cli.Usage("cannot buffer standard input: %w", err)
	}
	return file, "standard input", nil
}

// journalImporter replays an exported journal in a cluster.
type journalImporter struct {
	client *client.Client
	file   *os.File
	books  *journalBooks
	// notes receives messages for the user.
	notes    io.Writer
	progress *cli.Progress
	// hasAccounts is set if the cluster had any accounts before the import.
	hasAccounts bool
	// closedUntil is the end of the cluster's last closed period. No transfer can take effect before it.
	closedUntil int64
	// openHere has the ids of the holds that were already open in the cluster.
	openHere map[string]bool
	// unfinished is set if more imports will follow.
	unfinished bool
	rehearsal  bool
	done       importedJournal
	// omittedNotes counts the notes beyond maxNotes.
	omittedNotes int
}

// maxNotes limits the notes that are shown individually.
const maxNotes = 100

func newJournalImporter(c *client.Client, file *os.File, books *journalBooks, notes io.Writer, flags importJournalFlags) *journalImporter {
	return &journalImporter{
		client: c, file: file, books: books, notes: notes,
		progress: cli.NewProgress(notes, "transfers", int(books.posted)), unfinished: flags.unfinished, rehearsal: flags.rehearsal,
		done: importedJournal{
			File: books.file, DryRun: flags.dryRun, Entries: books.posted + books.skipped, Posted: books.posted,
			Skipped: books.skipped, SkippedKinds: books.skippedKinds, Documents: books.documents, Notes: []string{},
		},
	}
}

// run performs the import, or simulates it in a dry run.
func (i *journalImporter) run(ctx context.Context) error {
	ctx = client.WithRead(ctx, client.Latest)
	if err := i.prepare(ctx); err != nil {
		return err
	}
	if i.mayFailAtHolds() {
		if err := i.rehearse(ctx); err != nil {
			return err
		}
	}
	if !i.done.DryRun {
		if err := i.createMissing(ctx); err != nil {
			return err
		}
	}
	err := i.importTransfers(ctx)
	i.progress.End()
	if err != nil && !i.done.DryRun {
		return cli.WithHint(err, "%d of %d transfers are confirmed as imported; run the same command again to continue",
			i.done.Created+i.done.Existing, i.done.Posted)
	}
	if err != nil {
		return err
	}
	err = i.finish(ctx)
	if err != nil && !i.done.DryRun {
		return cli.WithHint(err, "all transfers were imported; run the same command again to finish")
	}
	return err
}

// mayFailAtHolds reports whether an existing account might refuse a hold. Holds are placed last, so such a
// refusal would leave the import half done.
func (i *journalImporter) mayFailAtHolds() bool {
	if i.done.DryRun || i.unfinished {
		return false
	}
	return slices.ContainsFunc(i.books.holds, func(h *importedHold) bool {
		if h.exists {
			return false
		}
		debit, credit := i.books.account(h.Debit, h.Asset), i.books.account(h.Credit, h.Asset)
		return !debit.isUnrestricted() || !credit.isUnrestricted()
	})
}

// rehearse does a dry run, to find a refusal before anything is changed.
func (i *journalImporter) rehearse(ctx context.Context) error {
	books, err := readBooks(ctx, i.file, i.books.file)
	if err != nil {
		return err
	}
	return newJournalImporter(i.client, i.file, books, io.Discard, importJournalFlags{dryRun: true, rehearsal: true}).run(ctx)
}

// finish places the holds, sets the accounts' limits and closes the periods, after all transfers.
func (i *journalImporter) finish(ctx context.Context) error {
	if i.unfinished {
		i.leaveUnfinished()
		i.noteTransfers()
		return nil
	}
	i.noteTransfers()
	i.noteLeftOut()
	if err := i.placeHolds(ctx); err != nil {
		return err
	}
	if err := i.finishAccounts(ctx); err != nil {
		return err
	}
	if i.omittedNotes > 0 {
		i.done.Notes = append(i.done.Notes, fmt.Sprintf("%d more notes are not shown", i.omittedNotes))
	}
	return i.closePeriods(ctx)
}

// leaveUnfinished reports the work that --unfinished leaves for a later import.
func (i *journalImporter) leaveUnfinished() {
	accounts := 0
	for _, a := range i.books.accounts {
		if a.unfinished() && a.State != "gone" {
			accounts++
		}
	}
	for _, h := range i.books.holds {
		if !h.exists {
			i.done.HoldsLeftOut++
		}
	}
	i.note("%d accounts have no limits and %d periods stay open until you import without --unfinished", accounts, i.done.Periods)
	i.done.Periods = 0
}

// noteTransfers adds notes on how the imported transfers differ from the source's journal.
func (i *journalImporter) noteTransfers() {
	if i.books.after != "" {
		i.note("the file starts after %s: earlier entries are not included", i.books.after)
	}
	if i.books.linked > 0 {
		i.note("%d entries of refunds, exchanges, invoices and cheques are transfers: what was refunded does not count, and all can be refunded",
			i.books.linked)
	}
}

func (i *journalImporter) noteLeftOut() {
	if end := i.books.end; end != nil && !end.Now {
		i.note("the file does not list the items that were open at its end: holds, documents and periods are not imported")
	}
	if n := i.books.jobHolds; n > 0 {
		i.done.HoldsLeftOut += n
		i.note("%d holds are for jobs, which are not imported", n)
	}
	for _, document := range i.books.open {
		i.note("%s is open where the file comes from", document)
	}
}

// note adds a note to the report, up to maxNotes.
func (i *journalImporter) note(format string, args ...any) {
	if len(i.done.Notes) >= maxNotes {
		i.omittedNotes++
		return
	}
	i.done.Notes = append(i.done.Notes, fmt.Sprintf(format, args...))
}

// transferOf returns the transfer that replays an entry.
func transferOf(e *pb.JournalEntry) *pb.Transfer {
	return &pb.Transfer{
		Id: journal.TransferID(e), Debit: e.Debit, Credit: e.Credit, Amount: e.Amount, Asset: e.Asset,
		EffectiveUnixNanos: effectiveOf(e), Description: e.Description,
	}
}

// effectiveOf returns the effective time for an entry's transfer.
func effectiveOf(e *pb.JournalEntry) int64 { return cmp.Or(e.EffectiveUnixNanos, e.UnixNanos) }
