package auditcopy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has "audit -f", which polls the audit log and prints new lines. An auditor, who has Audit on /, receives
// all lines. Their proofs link each line to the hash of the previous one, so a rewritten log is detected.

// followInterval is the pause after a follower has reached the end of the log, or cannot continue.
const followInterval = time.Second

// Config says what to follow.
type Config struct {
	Ledger pb.LedgerClient
	// Request has the filters and the starting point. An existing CursorFile overrides the starting point.
	Request *pb.AuditRequest
	// CursorFile keeps the position between runs. Empty is none.
	CursorFile       string
	Output, Warnings io.Writer
}

type follower struct {
	Config
	at position
	// isSaved is set once the cursor file exists.
	isSaved bool
	// condition is the last warning about an ongoing problem. It is kept so that the warning is not repeated.
	condition string
	// archivedUntil is the end of the archive as of the last warning about it.
	archivedUntil int64
}

// Follow prints the audit log as JSON lines, until the context ends or the log turns out to be rewritten.
func Follow(ctx context.Context, config Config) error {
	f := &follower{Config: config}
	f.Request.Follow, f.Request.WithChain, f.Request.Limit = true, true, command.MaxLines
	if err := f.load(); err != nil {
		return err
	}
	for {
		hasMore, err := f.poll(ctx)
		if errors.Is(err, errRewritten) { // the node may only be behind
			hasMore, err = f.poll(client.WithRead(ctx, client.Latest))
		}
		switch {
		case errors.Is(err, errRewritten):
			return cli.WithHint(fault.Conflict.New("%v", err), "keep your copy as evidence; to start a new one, use another --cursor-file")
		case errors.Is(err, fault.Unavailable) && ctx.Err() == nil:
			f.warnOnce(fmt.Sprintf("%v; retrying", err))
		case err != nil:
			return err
		case hasMore:
			continue
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(followInterval):
		}
	}
}

// poll fetches the next page, checks that it continues the previous page, and prints it.
func (f *follower) poll(ctx context.Context) (hasMore bool, err error) {
	page, err := f.Ledger.Audit(ctx, f.Request)
	switch {
	case err != nil:
		return false, err
	case page.Chain.GetAuditor():
		f.condition = ""
	case f.at.Auditor:
		f.warnOnce("you no longer have Audit on /: waiting until you have it again, so that no line is skipped")
		return false, nil
	default:
		f.warnOnce("you do not have Audit on /, so lines that you may not see are left out")
	}
	next, warnings, err := f.at.after(page)
	if err != nil {
		return false, err
	}
	if until := page.ArchivedUntilUnixNanos; until > f.archivedUntil {
		f.archivedUntil = until
		f.warn(fmt.Sprintf("lines up to %s are left out: they are in the archive", cli.FormatNanos(until)))
	}
	for _, warning := range warnings {
		f.warn(warning)
	}
	return page.Cursor != "", f.deliver(page, next)
}

// deliver prints a page before it saves the position, so a crash can repeat lines but never loses one.
func (f *follower) deliver(page *pb.AuditResponse, next position) (err error) {
	var out []byte
	for i, l := range page.Lines {
		var proof *pb.AuditProof
		if page.Chain.GetHead() != nil {
			proof = page.Chain.Proofs[i]
		}
		if out, err = appendLine(out, l, proof); err != nil {
			return err
		}
	}
	if _, err := f.Output.Write(out); err != nil {
		return err
	}
	// The first position is saved even without lines, or a later run would start from another --from.
	isNew := !f.isSaved || len(page.Lines) > 0 || next.Auditor != f.at.Auditor
	f.at, f.Request.Cursor = next, next.Cursor
	if !isNew {
		return nil
	}
	return f.save()
}

func (f *follower) warn(text string) { fmt.Fprintln(f.Warnings, "warning: "+text) }

func (f *follower) warnOnce(condition string) {
	if condition != f.condition {
		f.condition = condition
		f.warn(condition)
	}
}
