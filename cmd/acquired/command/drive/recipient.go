package drive

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The recipient of a share cannot see the drive that contains it, and must use the path share:ID instead of the
// drive's path. This file prints the notes and hints that explain this.

// noteRecipientCommand prints the command with which recipients use a new share.
func noteRecipientCommand(w io.Writer, share *pb.DriveShare) {
	command := "get share:" + share.Id
	if !slices.Contains(share.Permissions, "Read") {
		command = "put FILE share:" + share.Id + "/"
	}
	fmt.Fprintln(w, "note: the drive's path does not work outside the project. Tell the recipients to run: acquired drive", command)
}

// hintShares makes a verb mention shares when it finds nothing at a path in a drive. The hint is the same whether
// or not the path exists.
func hintShares(cmd *cobra.Command) {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		refusal, ok := errors.AsType[*fault.Fault](err)
		if !ok || !fault.IsAbsentFile(err) || !isRemote(refusal.Details["path"]) {
			return err
		}
		advice := `check the path with "acquired drive ls" or "acquired drive list"`
		if cmd.Name() == "put" {
			advice = `the drive must exist before you upload: see "acquired drive list", or run "acquired drive create"`
		}
		return cli.WithHint(err, "%s. If it was shared with you, use its path from: acquired drive shares", advice)
	}
}
