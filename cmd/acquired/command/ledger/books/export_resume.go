package books

import (
	"context"
	"errors"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/journal"
	pb "acquired/proto/acquired/v1"
)

// openExportOf opens the output file, and checks that the export can be appended to any existing contents.
func openExportOf(ctx context.Context, c *client.Client, flags *exportFlags) (*exportFile, error) {
	out, err := openExport(flags.file, flags.request.Cursor != "")
	if err != nil || out.size == 0 {
		return out, err
	}
	if err := checkAppendable(ctx, c, flags, out); err != nil {
		return nil, errors.Join(err, out.file.Close())
	}
	return out, nil
}

// checkAppendable checks that appending to the file gives a complete export. The file must have the same
// format and end with a complete record. As far as can be determined, it must also have every entry up to the
// cursor, and none after it.
func checkAppendable(ctx context.Context, c *client.Client, flags *exportFlags, out *exportFile) error {
	tail, err := journal.ReadTail(out.file, out.size, flags.format)
	if err != nil {
		return cli.WithHint(cli.Usage("%s: %w", flags.file, err), "with --after, --out must be a new file, or an export in the same --format")
	}
	if tail.Whole < out.size {
		return truncatedError(flags, tail, out.size)
	}
	out.format = tail.Format(flags.request.Under)
	after, end := flags.request.Cursor, tail.End()
	switch {
	case tail.Repeats(after):
		return cli.WithHint(cli.Usage("cannot append: %s already has the entry %s, which comes after %s", flags.file, tail.Last(), after), "continue with --after %s", end)
	case tail.Skips(after):
		return cli.WithHint(cli.Usage("cannot append: %s ends at %s, so the entries between it and %s would be missing", flags.file, end, after), "continue with --after %s", end)
	case tail.SaysEnd() || end == "":
		return nil
	}
	missing, err := findSkippedEntry(ctx, c, flags, tail)
	if err != nil || missing == nil {
		return cli.HintRead(cli.HintVisible(err))
	}
	return cli.WithHint(cli.Usage("cannot append: %s ends before entry %d.%d, which --after %s would skip", flags.file, missing.Index, missing.Counter, after),
		"continue with --after %s", end)
}

// truncatedError returns the error for a file that ends in an incomplete record.
func truncatedError(flags *exportFlags, tail *journal.Tail, size int64) error {
	part := "line"
	if flags.format == "hledger" {
		part = "transaction"
	}
	err := cli.Usage("%s is truncated: its last %d bytes are not a complete %s", flags.file, size-tail.Whole, part)
	if end := tail.End(); end != "" {
		return cli.WithHint(err, "truncate -s %d %s, and continue with --after %s", tail.Whole, flags.file, end)
	}
	return cli.WithHint(err, "truncate -s %d %s, and continue after its last entry, with --after INDEX.COUNTER", tail.Whole, flags.file)
}

// findSkippedEntry returns an entry that is neither in the file nor after the cursor, or nil. It asks the
// cluster, for files that do not state the cursor up to which they are complete.
func findSkippedEntry(ctx context.Context, c *client.Client, flags *exportFlags, tail *journal.Tail) (*pb.JournalEntry, error) {
	until, err := indexOf(flags.request.Cursor)
	if err != nil || until == 0 {
		return nil, nil // an invalid cursor, which the export will reject, or the beginning
	}
	// A lagging node may not have reached the index, so try again with the latest state.
	for _, ctx := range []context.Context{ctx, client.WithRead(ctx, client.Latest)} {
		request := &pb.JournalRequest{Under: flags.request.Under, Cursor: tail.Last(), UntilIndex: until}
		for done := false; !done; {
			page, err := c.Ledger.Journal(ctx, request)
			if err != nil {
				return nil, err
			}
			for _, e := range page.Entries {
				if tail.Lacks(e, flags.request.Cursor) {
					return e, nil
				}
			}
			request.Cursor, done = page.Cursor, page.Done
		}
		if reached, err := indexOf(request.Cursor); err != nil || reached >= until {
			return nil, err
		}
	}
	return nil, nil // the cursor is beyond the journal, and the export will reject it
}
