package drive

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/client/drive"
	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

// An inner drive is a drive nested inside another drive, with its own access rules. A command that works on
// everything below a path either includes the inner drives, or tells the user which ones it left out.

func noteLeftOut(notes io.Writer, inner, reason string) {
	fmt.Fprintf(notes, "Left out the inner drive %s: %s\n", inner, reason)
}

// nameInnerDrives prints a note for each drive below path, saying that the command left it out and why.
func nameInnerDrives(ctx context.Context, c *client.Client, notes io.Writer, path, reason string) error {
	inner, err := drive.InnerDrives(ctx, c.Drive, path)
	for _, d := range inner {
		noteLeftOut(notes, d.Path, reason)
	}
	return err
}

// namingInnerDrives adds nameInnerDrives to a verb whose argument is a path, whenever recursive is set.
func namingInnerDrives(g *cli.Globals, cmd *cobra.Command, recursive *bool) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := run(cmd, args); err != nil || !*recursive {
			return err
		}
		c, err := g.Connect(cmd.Context())
		if err != nil {
			return err
		}
		defer c.Close()
		return nameInnerDrives(cmd.Context(), c, cmd.ErrOrStderr(), args[0], "run the command on it separately")
	}
	return cmd
}

// withInnerDrives calls do for path, and then for each drive below it. If permission is denied for an inner drive, it
// prints a note and continues.
func withInnerDrives(ctx context.Context, c *client.Client, notes io.Writer, path string, do func(path string) error) error {
	if err := do(path); err != nil {
		return err
	}
	inner, err := drive.InnerDrives(ctx, c.Drive, path)
	for _, d := range inner {
		if err := do(d.Path); errors.Is(err, fault.Denied) {
			noteLeftOut(notes, d.Path, err.Error())
		} else if err != nil {
			return fault.In("inner drive "+d.Path, err)
		}
	}
	return err
}
