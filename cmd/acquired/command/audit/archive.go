package audit

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/command/cluster/backup"
	pb "acquired/proto/acquired/v1"
)

// archivedAudit is the output of "audit archive".
type archivedAudit backup.Archived

// Table implements cli.Shape.
func (a archivedAudit) Table(w io.Writer) {
	cli.Row(w, "Archived "+cli.Count(a.Lines, "audit line")+" in "+cli.Count(a.Files, "file"))
}

func archiveCommand(g *cli.Globals) *cobra.Command {
	var flags backup.DestinationFlags
	var until string
	var force bool
	cmd := &cobra.Command{
		Use:   "archive DESTINATION --until TIME",
		Short: "Move old audit lines to a directory or S3 bucket",
		Long: `archive stores the audit lines before a time in a directory or in s3://BUCKET/PREFIX, reads them
back, and then permanently deletes them from the cluster. It refuses a destination that lacks the
file that was archived last. If it is interrupted, run it again. It requires Admin on /.`,
		Example: `  acquired audit archive /srv/audit --until -400d
  acquired audit archive s3://backups/audit --until 2027-01-01 --s3 https://s3.example.org --key-file s3.key`,
		Args: cli.Arguments(1, 1, "DESTINATION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			nanos, err := parsePastUntil(until)
			if err != nil {
				return err
			}
			destination, err := flags.Open(args[0], func(warning string) { cli.Warn(cmd, warning) })
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				archived, err := backup.ArchiveAudit(client.WithRead(ctx, client.Latest), c.Ledger, destination, nanos, force)
				if err != nil && archived.Files > 0 {
					err = cli.WithHint(err, "%s were archived; run the command again to continue", cli.Count(archived.Lines, "line"))
				}
				return archivedAudit(archived), err
			})
		},
	}
	cmd.Flags().StringVar(&until, "until", "", "archive the lines before this time, such as -400d or 2027-01-01"+argtype.EndHelp)
	argtype.DeclareFlag(cmd.Flags(), "until", argtype.ExclusiveEnd)
	cli.RequireFlag(cmd, "until")
	cmd.Flags().BoolVar(&force, "force", false, "archive even if the destination lacks the earlier files")
	flags.Register(cmd.Flags())
	return cli.AskFirst(cmd, nil)
}

// parsePastUntil parses --until, which must be in the past, and returns Unix nanoseconds.
func parsePastUntil(until string) (int64, error) {
	now := time.Now()
	nanos, err := cli.ParseInstant("until", until, now)
	if err == nil && (nanos <= 0 || nanos > now.UnixNano()) {
		return 0, cli.Usage("--until %q is not a time in the past, such as -400d or 2027-01-01", until)
	}
	return nanos, err
}

// prunedAudit is the output of "audit prune".
type prunedAudit struct {
	Files uint64 `json:"files"`
	// Pruned is the total number of deleted lines, including those of earlier runs.
	Pruned uint64 `json:"pruned"`
	// Others are the files with old lines of another cluster, or with lines that a restore dropped.
	Others []string `json:"others,omitempty"`
}

// Table implements cli.Shape.
func (p prunedAudit) Table(w io.Writer) {
	fmt.Fprintf(w, "Deleted %s; the audit log now starts with line %d\n", cli.Count(p.Files, "file"), p.Pruned+1)
	for _, name := range p.Others {
		fmt.Fprintf(w, "Kept %s, which is from another cluster or from before a restore\n", cli.Printable(name))
	}
}

func pruneCommand(g *cli.Globals) *cobra.Command {
	var flags backup.DestinationFlags
	var until string
	cmd := &cobra.Command{
		Use:   "prune ARCHIVE --until TIME",
		Short: "Delete the oldest files of the audit archive",
		Long: `prune verifies the archive, and permanently deletes the files that have only lines before a time.
It leaves a signed checkpoint, from which audit verify starts, and the audit log records the deletion.
In a bucket it deletes all their versions, and fails if one stays. If it fails or is interrupted, run
it again. It requires Admin on /.`,
		Example: "  acquired audit prune /srv/audit --until -3650d",
		Args:    cli.Arguments(1, 1, "ARCHIVE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			nanos, err := parsePastUntil(until)
			if err != nil {
				return err
			}
			location, err := flags.Open(args[0], func(warning string) { cli.Warn(cmd, warning) })
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				return pruneAudit(client.WithRead(ctx, client.Latest), c.Ledger, location, nanos)
			})
		},
	}
	cmd.Flags().StringVar(&until, "until", "", "delete the lines before this time, such as -3650d or 2027-01-01"+argtype.EndHelp)
	argtype.DeclareFlag(cmd.Flags(), "until", argtype.ExclusiveEnd)
	cli.RequireFlag(cmd, "until")
	flags.Register(cmd.Flags())
	return cli.AskFirst(cmd, nil)
}

// pruneAudit verifies the archive, and deletes the files whose lines are all older than until.
func pruneAudit(ctx context.Context, api pb.LedgerClient, location backup.Destination, until int64) (cli.Shape, error) {
	// Export no lines, only to learn the position at which the archive must end.
	emptyBatch, err := api.ExportAudit(ctx, &pb.ExportAuditRequest{UntilUnixNanos: 1})
	if err != nil {
		return nil, err
	}
	archive, err := backup.OpenAudit(ctx, api, location, emptyBatch.After)
	if err != nil {
		return nil, err
	}
	files, err := archive.Prune(ctx, until)
	return prunedAudit{Files: files, Pruned: archive.Pruned, Others: archive.Others}, err
}
