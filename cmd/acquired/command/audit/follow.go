package audit

import (
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/auditcopy"
	pb "acquired/proto/acquired/v1"
)

// followAudit prints the audit log as JSON lines until it is interrupted.
func followAudit(g *cli.Globals, cmd *cobra.Command) error {
	value := func(flag string) string { return cmd.Flag(flag).Value.String() }
	from, err := cli.ParseInstant("from", value("from"), time.Now())
	if err != nil {
		return err
	}
	ctx := cmd.Context()
	c, err := g.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	request := &pb.AuditRequest{
		All:           true,
		Account:       value("path"),
		Principal:     value("principal"),
		Cursor:        value("cursor"),
		FromUnixNanos: from,
	}
	err = auditcopy.Follow(ctx, auditcopy.Config{
		Ledger:     c.Ledger,
		Request:    request,
		CursorFile: value("cursor-file"),
		Output:     cmd.OutOrStdout(),
		Warnings:   cmd.ErrOrStderr(),
	})
	if ctx.Err() != nil {
		return nil
	}
	return err
}
