package past

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/history"
)

// ReviewCommand is the verb "acl review".
func ReviewCommand(g *cli.Globals) *cobra.Command {
	cmd := cli.Declare(cli.Reads|cli.Watchable|cli.DefaultsToOwn, &cobra.Command{
		Use:         "review PATH",
		Short:       "Review who has which access to a project or below a path, or what changed",
		Annotations: help.Everyday(),
		Long: `review lists each principal with the role or grant that gives it access, since when, who granted it, and its last
login. It covers the path and each node below it that has rules of its own. View is left out. Shares, public
links and lent keys follow; for a project, those of its drives. With --from, it lists the access that was
gained or lost instead, oldest first. It requires Audit on the path.`,
		Example: `  acquired acl review /project/physics -o csv > review.csv
  acquired acl review /data --from 2027-01-01 --until 2027-07-01`,
		Args: cli.Arguments(1, 1, "PATH"),
	})
	argtype.Declare(cmd, argtype.Project)
	f := register(cmd, argtype.InclusiveEnd, "review an earlier time: 2027-01-31T15:04:05Z or -7d"+argtype.EndOfDayHelp)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		return f.Ask(g, func(ctx context.Context, c *client.Client, period *pb.HistoryPeriod) (cli.Shape, error) {
			if isDate(f.at) {
				period = history.EndOfDay(time.Unix(0, period.FromUnixNanos), time.Now())
			}
			all := new(pb.AccessReviewResponse)
			err := f.gather(all, period, 0, nil, func(period *pb.HistoryPeriod, cursor string, limit uint32) (page, error) {
				return c.History.Review(ctx, &pb.AccessReviewRequest{Path: args[0], Period: period, Cursor: cursor, Limit: limit})
			})
			if err == nil && slices.ContainsFunc(all.Rows, namesSharedFile) {
				f.warn(`files are shown with the path they had when shared: a drive's manager can see the current paths with "acquired drive shares DRIVE"`)
			}
			history.SortChanges(all.Rows)
			rows := [][]string{history.ReviewColumns(period.UntilUnixNanos != 0)}
			rows = append(rows, cli.Described(all.Rows, history.ReviewRecord)...)
			if g.Output == cli.FormatTable && !slices.ContainsFunc(all.Rows, comesFromGrant) {
				rows = cli.Described(rows, func(row []string) []string { return row[:len(row)-1] }) // drop the unused last column
			}
			return newReport(all, rows), err
		})
	}
	return cmd
}

func comesFromGrant(row *pb.AccessReviewRow) bool { return row.Permission != nil }

func namesSharedFile(row *pb.AccessReviewRow) bool { return row.Delegated.GetFile() != "" }

// HistoryCommand is the noun "acl history".
func HistoryCommand(g *cli.Globals) *cobra.Command {
	return cli.Noun("history", "Show how far back permissions are known, and set the retention", keepCommand(g), cli.Verb{
		Method:  pb.History_Status_FullMethodName,
		Use:     "show",
		Short:   "Show when the history of permissions starts, and its retention",
		Traits:  cli.Reads | cli.Watchable,
		Example: "  acquired acl history show",
	}.Command(g))
}

func keepCommand(g *cli.Globals) *cobra.Command {
	cmd := cli.Verb{
		Method: pb.History_SetRetention_FullMethodName,
		Use:    "keep",
		Flags: map[string]string{
			"days":      "how many days to keep the history of permissions",
			"feed-days": `how many days to keep the feed that "acquired changes" reads`,
		},
		Short:    "Set for how many days the history of permissions, or the feed of changes, is kept",
		Long:     "keep requires Admin on /. History that is older than the retention is deleted at once, and for good.",
		Says:     "The history of permissions is kept for {days} days",
		SaysWith: map[string]string{"feed_days": "The feed of changes is kept for {feed_days} days[, and the history of permissions for {days} days]"},
		Example:  "  acquired acl history keep --days 2555\n  acquired acl history keep --feed-days 30",
	}.Command(g)
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		if !cmd.Flags().Changed("days") && !cmd.Flags().Changed("feed-days") {
			return cli.Usage("give --days, --feed-days or both")
		}
		return nil
	})
	return cli.AskFirst(cmd, func([]string) bool {
		days, _ := cmd.Flags().GetUint32("days")
		feedDays, _ := cmd.Flags().GetUint32("feed-days")
		return shortensRetention(cmd.Context(), g, days, feedDays)
	})
}

// shortensRetention reports whether the history or the feed is known to be kept for longer than its new retention, which
// is 0 if it stays.
func shortensRetention(ctx context.Context, g *cli.Globals, days, feedDays uint32) bool {
	c, err := g.Connect(ctx)
	if err != nil {
		return false
	}
	defer c.Close()
	status, err := c.History.Status(ctx, &pb.HistoryStatusRequest{})
	if err != nil {
		return false
	}
	return days != 0 && days < status.RetentionDays || feedDays != 0 && feedDays < status.FeedRetentionDays
}
