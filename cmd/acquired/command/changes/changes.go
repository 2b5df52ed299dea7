// Package changes implements "acquired changes".
package changes

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

type options struct {
	request    pb.FeedChangesRequest
	cursorFile string
	follow     bool
}

// Command returns the "changes" command.
func Command(g *cli.Globals) *cobra.Command {
	o := new(options)
	cmd := cli.Declare(cli.Reads, &cobra.Command{
		Use:   "changes",
		Short: "Print every change to settings, money, usage and jobs",
		Long: `changes prints the changes that you may see, oldest first, one per line. They are kept for seven days,
unless an administrator has set another retention. With -o json, each line is an object with the whole record.

With --cursor-file, each run continues where the last one ended. The file is written after the changes
are printed, so a run that is killed may repeat some, but never skips any. If the cluster no longer has
all changes after the cursor, the command fails and says why.

With --follow, it waits for new changes, and continues on another node if its own fails. It runs until
interrupted, and then exits with status 0.`,
		Example: `  acquired changes --kind journal --under /account/physics
  acquired changes --follow --cursor now --cursor-file feed.cursor -o json`,
		Args: cli.Arguments(0, 0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := o.run(cmd.Context(), g, cmd.OutOrStdout())
			if o.follow && cmd.Context().Err() != nil {
				return nil
			}
			if errors.Is(err, fault.Conflict) && o.cursorFile != "" {
				return cli.WithHint(err, "to start again, remove %s", o.cursorFile)
			}
			return err
		},
	})
	flags := cmd.Flags()
	flags.BoolVarP(&o.follow, "follow", "f", false, "wait for new changes")
	flags.StringVar(&o.request.Cursor, "cursor", api.FeedOldest, `where to start: "oldest", "now", a log index or a cursor`)
	flags.StringVar(&o.cursorFile, "cursor-file", "", "save the cursor in this file; if it exists, start there instead of at --cursor")
	flags.StringSliceVar(&o.request.Kinds, "kind", nil, "only these kinds: setting, journal, usage, job, erased (default: all)")
	flags.StringVar(&o.request.Under, "under", "", "only changes that name this path, or one below it (default: all)")
	argtype.DeclareFlag(flags, "under", argtype.Node)
	return cmd
}

func (o *options) run(ctx context.Context, g *cli.Globals, out io.Writer) error {
	if g.Output == cli.FormatCSV {
		return cli.Usage("changes does not support -o csv: use -o json, which prints one line per change")
	}
	if err := o.loadCursor(); err != nil {
		return err
	}
	c, err := g.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	for page, err := range o.pages(ctx, c) {
		if err != nil {
			return err
		}
		if err := printPage(out, g.Output, page); err != nil {
			return err
		}
		if o.cursorFile == "" {
			continue
		}
		if err := cli.ReplaceFile(o.cursorFile, []byte(page.Cursor+"\n")); err != nil {
			return err
		}
	}
	return nil
}

func (o *options) pages(ctx context.Context, c *client.Client) iter.Seq2[*pb.FeedChangesResponse, error] {
	if o.follow {
		return c.FollowChanges(ctx, &o.request)
	}
	return client.Pages(ctx, c.Feed.Changes, &o.request)
}

// loadCursor reads the cursor file, if there is one. It refuses an empty cursor, which the API takes for "now", and
// which would therefore skip changes.
func (o *options) loadCursor() error {
	if o.request.Cursor == "" {
		return cli.Usage(`--cursor is empty: give "oldest", "now", a log index or a cursor`)
	}
	if o.cursorFile == "" {
		return nil
	}
	saved, err := os.ReadFile(o.cursorFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return cli.Usage("--cursor-file: %v", err)
	}
	o.request.Cursor = strings.TrimSpace(string(saved))
	if o.request.Cursor == "" {
		return cli.Usage("%s has no cursor: to start again, remove it", o.cursorFile)
	}
	return nil
}

// printPage writes the changes of a page at once.
func printPage(out io.Writer, format cli.Format, page *pb.FeedChangesResponse) error {
	var text bytes.Buffer
	for _, change := range page.Changes {
		if err := printChange(&text, format, change); err != nil {
			return err
		}
	}
	_, err := text.WriteTo(out)
	return err
}
