package store

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/textfile"
)

// This file has two commands that empty a store, which is a folder or an S3 service that holds the files of drives.
// "drain" moves the files to a storage tier elsewhere. "garbage" shows or frees the objects of deleted files, which a
// store keeps for a grace period so that older backups stay usable.

func drainCommand(g *cli.Globals) *cobra.Command {
	req := &pb.DrainStoreRequest{}
	cmd := &cobra.Command{
		Use:   "drain NAME",
		Short: "Move everything out of a store, so that it can be removed",
		Long: `drain closes a store to new drives, points its drives at another tier, and moves all versions there,
older ones and the trash too. That tier also replaces it as the default. The leader copies in the
background, and files stay readable. Run drain again to see what is left: it exits with status 1 if
something cannot move, such as a drive at its quota. It requires Admin on /resource/storage.`,
		Example: "  acquired drive store drain old --to vault",
		Args:    cli.Arguments(1, 1, "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if req.Store = args[0]; req.Cancel == (req.To != "") {
				return cli.Usage("give either --to TIER or --cancel")
			}
			total := &pb.DrainStoreResponse{}
			err := g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				for page, err := range client.Pages(ctx, c.Drive.DrainStore, req) {
					if err != nil {
						return nil, err
					}
					addDrained(total, page)
				}
				return cli.Answer{Message: total.ProtoReflect(), Print: func(w io.Writer, _ proto.Message) { printDrain(w, req, total) }}, nil
			})
			if n := len(total.Obstacles); err == nil && n > 0 {
				return fault.Conflict.New("cannot move %s out of store %s yet: fix the obstacles listed, and drain it again", cli.Count(n, "drive"), req.Store)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&req.To, "to", "", "the tier that takes the files")
	cmd.Flags().StringVar(&req.Tier, "tier", "", "drain only this tier of the store")
	cmd.Flags().BoolVar(&req.Cancel, "cancel", false, "open the store to new data again; what has moved stays moved")
	return cmd
}

func addDrained(total, page *pb.DrainStoreResponse) {
	total.Index = page.Index
	total.Drives += page.Drives
	total.Versions += page.Versions
	total.Uploads += page.Uploads
	for _, obstacle := range page.Obstacles {
		if i := slices.IndexFunc(total.Obstacles, func(o *pb.DrainObstacle) bool { return o.Drive == obstacle.Drive }); i >= 0 {
			total.Obstacles[i].Versions += obstacle.Versions
		} else {
			total.Obstacles = append(total.Obstacles, obstacle)
		}
	}
}

func printDrain(w io.Writer, req *pb.DrainStoreRequest, total *pb.DrainStoreResponse) {
	if req.Cancel {
		fmt.Fprintf(w, "Store %s takes new data again\n", req.Store)
		return
	}
	if len(total.Obstacles) > 0 {
		cli.Row(w, "DRIVE", "VERSIONS", "CANNOT MOVE BECAUSE")
	}
	for _, o := range total.Obstacles {
		cli.Row(w, o.Drive, cli.Number(o.Versions), cli.Printable(o.Reason))
	}
	if total.Drives > 0 {
		fmt.Fprintf(w, "Changed %s to tier %s\n", cli.Count(total.Drives, "drive"), req.To)
	}
	if total.Uploads > 0 {
		fmt.Fprintf(w, "Waiting for %s\n", cli.Count(total.Uploads, "unfinished upload"))
	}
	switch {
	case total.Versions > 0:
		fmt.Fprintf(w, "Moving %s; run this again to see what is left\n", cli.Count(total.Versions, "version"))
	case total.Uploads == 0 && len(total.Obstacles) == 0:
		fmt.Fprintf(w, "No files are left; acquired drive store garbage %s shows what waits to be deleted\n", req.Store)
	}
}

func garbageCommand(g *cli.Globals) *cobra.Command {
	var free bool
	cmd := &cobra.Command{
		Use:   "garbage [NAME]",
		Short: "Show or free the deleted files that stores keep for their grace period",
		Long: `garbage adds up the objects of deleted and moved files. They count against no quota, but stay in the store
so that an older backup of the cluster finds its files. --free deletes them now: take a new backup
afterwards. Objects that a bucket has locked, or keeps as versions, stay listed and are retried; --free
retries them at once. It requires Admin on /resource/storage.`,
		Example: "  acquired drive store garbage\n  acquired drive store garbage old --free",
		Args:    cli.Arguments(0, 1, "at most NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			store := cli.Optional(args, 0)
			if free && store == "" {
				return cli.Usage("--free requires the name of a store")
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				pause, isKnown := findPausedDeletions(ctx, c)
				cli.Warn(cmd, pause)
				if free {
					return freeGarbage(ctx, c, store, sentenceForFreed(pause != "", isKnown))
				}
				return sumGarbage(ctx, c, store)
			})
		},
	}
	cmd.Flags().BoolVar(&free, "free", false, "delete them now; older backups then lack these files")
	return cli.AskFirst(cmd, func(args []string) bool { return free && len(args) > 0 })
}

func sumGarbage(ctx context.Context, c *client.Client, store string) (cli.Shape, error) {
	total := &pb.StoreGarbageResponse{}
	for page, err := range client.Pages(ctx, c.Drive.Garbage, &pb.StoreGarbageRequest{Store: store}) {
		if err != nil {
			return nil, err
		}
		for _, t := range page.Tiers {
			i := slices.IndexFunc(total.Tiers, func(sum *pb.TierGarbage) bool { return sum.Tier == t.Tier })
			if i < 0 {
				total.Tiers = append(total.Tiers, t)
				continue
			}
			sum := total.Tiers[i]
			sum.Objects += t.Objects
			sum.Bytes += t.Bytes
			sum.LastDueUnixNanos = max(sum.LastDueUnixNanos, t.LastDueUnixNanos)
		}
	}
	return cli.Answer{Message: total.ProtoReflect(), Print: printGarbage}, nil
}

// overdueAfter is longer than the leader normally takes to delete garbage that is due.
const overdueAfter = 10 * time.Minute

func printGarbage(w io.Writer, answer proto.Message) {
	cli.Row(w, "STORE", "TIER", "OBJECTS", "SIZE", "GONE BY")
	for _, t := range answer.(*pb.StoreGarbageResponse).Tiers {
		due := "-"
		if t.Objects > 0 {
			due = cli.FormatUnix(t.LastDueUnixNanos / 1e9)
		}
		if t.LastDueUnixNanos > 0 && time.Since(time.Unix(0, t.LastDueUnixNanos)) > overdueAfter {
			due += " (overdue)"
		}
		cli.Row(w, t.Store, t.Tier, cli.Number(t.Objects), textfile.FormatSize(t.Bytes), due)
	}
}

func freeGarbage(ctx context.Context, c *client.Client, store, sentence string) (cli.Shape, error) {
	total := &pb.FreeGarbageResponse{}
	for page, err := range client.Pages(ctx, c.Drive.FreeGarbage, &pb.FreeGarbageRequest{Store: store}) {
		if err != nil {
			return nil, err
		}
		total.Index = page.Index
		total.Objects += page.Objects
		total.Bytes += page.Bytes
	}
	return cli.Say(cli.Answer{Message: total.ProtoReflect()}, sentence,
		cli.Count(total.Objects, "object"), textfile.FormatSize(total.Bytes), store), nil
}

// sentenceForFreed returns a format for the number of objects, their size and the store.
func sentenceForFreed(isPaused, isKnown bool) string {
	switch {
	case isPaused:
		return "Will delete %s (%s) from store %s once deletions resume"
	case !isKnown:
		return "Will delete %s (%s) from store %s, unless deletions are paused"
	}
	return "Deleting %s (%s) from store %s"
}
