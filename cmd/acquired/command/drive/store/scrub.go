package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A scrub compares the objects in a store with the cluster's records of files, and reports damaged objects and
// unknown objects, for which there is no record. A salvage is a scrub that turns unknown objects back into files.

func scrubCommand(g *cli.Globals) *cobra.Command {
	req := &pb.ScrubStoreRequest{}
	var age time.Duration
	cmd := &cobra.Command{
		Use:         "scrub [STORE]",
		Short:       "Check that the stores have the content of every file",
		Annotations: help.Everyday(),
		Long: `scrub compares a store, or all stores, with the records of their files. It marks missing and changed
objects as damaged, and exits with status 1 if there are any. It also lists unknown objects, which
acquired never deletes on its own: after a restore, they are the files that are newer than the
backup. It requires Admin on /resource/storage.`,
		Example: "  acquired drive scrub main --read\n  acquired drive scrub main --delete-unknown 30d",
		Args:    cli.Arguments(0, 1, "at most STORE"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.DeleteUnknownSeconds, err = seconds(cmd, "delete-unknown", age); err != nil {
				return err
			}
			return runScrub(g, cmd, args, req)
		},
	}
	// This shadows the global --read, which has no effect on a scrub.
	cmd.Flags().BoolVar(&req.Read, "read", false, "also read every object, and compare its checksum")
	cli.DurationVar(cmd.Flags(), &age, "delete-unknown", 0, "permanently delete the unknown objects that are older than this")
	return cli.AskFirst(cmd, func([]string) bool { return age > 0 })
}

func salvageCommand(g *cli.Globals) *cobra.Command {
	req := &pb.ScrubStoreRequest{Salvage: true}
	cmd := &cobra.Command{
		Use:         "salvage [STORE]",
		Short:       "Recover the files that are newer than a restored backup",
		Annotations: help.Everyday(),
		Long: `salvage turns unknown objects, and those of uploads that ended unfinished, into versions of files. The
newest content is the current version, and nothing is overwritten. A file returns to its path only if
the cluster knows that nobody gains access to it there. The others, and those that were deleted after
the backup, go to the drive "salvaged" inside their drive, which only its administrators can read.
Each object that is left is listed with the reason. It requires Admin on /resource/storage.`,
		Example: "  acquired drive salvage main --to /drive/physics/run7/found",
		Args:    cli.Arguments(0, 1, "at most STORE"),
		RunE:    func(cmd *cobra.Command, args []string) error { return runScrub(g, cmd, args, req) },
	}
	cmd.Flags().StringVar(&req.SalvageTo, "to", "", "folder for the objects that their own drive cannot take, which only administrators can read; for operators only")
	argtype.DeclareFlag(cmd.Flags(), "to", argtype.CopiedPath)
	return cmd
}

func runScrub(g *cli.Globals, cmd *cobra.Command, stores []string, req *pb.ScrubStoreRequest) error {
	total := &pb.ScrubStoreResponse{}
	var failure error // reported after what was found until then
	err := g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
		if failure = scrubStores(ctx, c, stores, req, total); failure != nil && len(total.Findings) == 0 {
			return nil, failure
		}
		return cli.Answer{Message: total.ProtoReflect(), Print: printScrub}, nil
	})
	if n := countFindings(total, "damaged"); err == nil && failure == nil && n > 0 {
		return fault.Conflict.New("found %s: copy them back from a backup of the store, and scrub again", cli.Count(n, "damaged object"))
	}
	if n := countFindings(total, "unreadable"); err == nil && failure == nil && n > 0 {
		return fault.Conflict.New("found %s: check the store, and scrub again", cli.Count(n, "unreadable object"))
	}
	return cmp.Or(err, failure)
}

func scrubStores(ctx context.Context, c *client.Client, stores []string, req *pb.ScrubStoreRequest, total *pb.ScrubStoreResponse) error {
	if len(stores) == 0 {
		all, err := c.Bucket.Stores(ctx, &pb.StoresRequest{})
		if err != nil {
			return err
		}
		for _, s := range all.Stores {
			if len(s.Store.Tiers) > 0 {
				stores = append(stores, s.Store.Name)
			}
		}
	}
	var failures []error // a store that is down must not hold up the others
	for _, req.Store = range stores {
		for res, err := range client.Pages(ctx, c.Bucket.Scrub, req) {
			if err != nil {
				failures = append(failures, err)
				break
			}
			total.Checked, total.Findings = total.Checked+res.Checked, append(total.Findings, res.Findings...)
		}
	}
	if len(failures) == 1 {
		return failures[0]
	}
	return errors.Join(failures...)
}

func countFindings(res *pb.ScrubStoreResponse, state string) (n int) {
	for _, f := range res.Findings {
		if f.State == state {
			n++
		}
	}
	return n
}

func printScrub(w io.Writer, answer proto.Message) {
	res := answer.(*pb.ScrubStoreResponse)
	if len(res.Findings) > 0 {
		cli.Row(w, "STATE", "OBJECT", "SIZE", "FILES", "DETAIL")
	}
	for _, f := range res.Findings {
		cli.Row(w, f.State, f.Object, strconv.FormatInt(f.Size, 10), cli.OrDash(strings.Join(f.Files, ", ")), cli.OrDash(f.Detail))
	}
	fmt.Fprintf(w, "Checked %s: %d damaged, %d unknown", cli.Count(res.Checked, "object"), countFindings(res, "damaged"), countFindings(res, "unknown"))
	for _, state := range []string{"unreadable", "deleted", "salvaged"} {
		if n := countFindings(res, state); n > 0 {
			fmt.Fprintf(w, ", %d %s", n, state)
		}
	}
	fmt.Fprintln(w)
}
