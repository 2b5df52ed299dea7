package drive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/textfile"
)

func destroyCommand(g *cli.Globals) *cobra.Command {
	req := &pb.DestroyFileRequest{}
	var withCopies, keepCopies bool
	cmd := &cobra.Command{
		Use: "destroy PATH", Short: "Erase a file or folder at once, with all its versions", Args: cli.Arguments(1, 1, "PATH"),
		Long: `Erases a file or folder that should never have been stored, such as personal data: its versions, their
bytes in former tiers, and whatever was removed from PATH to the trash. That includes what was removed
before a folder was renamed or moved, in every drive that you administer. It skips the grace period of
the stores, so not even a backup of the cluster brings it back.

Files that "drive cp" made share their bytes with the original. If there are any, choose between
--copies and --keep-copies.`,
		Example: "  acquired drive destroy /drive/physics/run7/patients.csv --copies",
	}
	argtype.Declare(cmd, argtype.DrivePath)
	write(g, cmd, func(ctx, once context.Context, c *client.Client, args []string) (cli.Shape, error) {
		req.Path = args[0]
		copies, deletionsPaused, errListing := listCopies(ctx, c, req)
		switch {
		case withCopies:
			if err := cmp.Or(errListing, cli.CheckOneWrite(ctx, 1+len(copies), "destroy each copy separately")); err != nil {
				return nil, err
			}
		case keepCopies:
		case len(copies) > 0:
			return nil, errCopiesWouldStay(req.Path, copies)
		case errors.Is(errListing, fault.NotFound), errors.Is(errListing, fault.Denied):
			// Destroy returns the same error, unless this is a retry or a request for approval.
		case errListing != nil:
			return nil, fmt.Errorf("cannot look for copies: %w", errListing)
		}
		res, err := c.Drive.Destroy(once, req)
		if errors.Is(err, fault.Denied) {
			err = cli.WithHint(err, "to ask for approval: acquired request make -- COMMAND")
		}
		if err != nil {
			return nil, err
		}
		notes := cmd.ErrOrStderr()
		if deletionsPaused {
			fmt.Fprintln(notes, "Warning: the bytes stay in the store for now. Deletions are paused because all voters have new addresses: "+
				"ask an operator, or see acquired cluster resume --dry-run")
		}
		if withCopies {
			err = destroyCopies(ctx, c, notes, copies)
		}
		what := cli.Printable(req.Path)
		if part := cmp.Or(req.Version, req.Id); part != "" {
			what = part + " in " + what
		}
		return cli.Say(answer(res), "Destroyed %s", what), err
	})
	cmd.Flags().StringVar(&req.Id, "id", "", "destroy this entry of the trash; PATH is then the drive")
	cmd.Flags().StringVar(&req.Version, "version", "", "destroy only this version of the file")
	cmd.Flags().BoolVar(&withCopies, "copies", false, "also destroy the versions of other files that share its bytes, even if they are the originals")
	cmd.Flags().BoolVar(&keepCopies, "keep-copies", false, "accept that its content stays readable in copies")
	cmd.MarkFlagsMutuallyExclusive("id", "version")
	cmd.MarkFlagsMutuallyExclusive("copies", "keep-copies")
	return cli.AskFirst(cmd, nil)
}

// listCopies returns the other file versions that share stored bytes with the target of a destroy request. It also
// reports whether the cluster has paused deletions from its stores.
func listCopies(ctx context.Context, c *client.Client, of *pb.DestroyFileRequest) (copies []*pb.DriveFile, deletionsPaused bool, err error) {
	seen := make(map[string]bool)
	for page, err := range client.Pages(ctx, c.Drive.Copies, &pb.FileCopiesRequest{Path: of.Path, Id: of.Id, Version: of.Version}) {
		if err != nil {
			return nil, false, err
		}
		deletionsPaused = page.DeletionsPaused
		for _, f := range page.Files {
			if !seen[f.Version] {
				seen[f.Version], copies = true, append(copies, f)
			}
		}
	}
	return copies, deletionsPaused, nil
}

// maxNamedCopies is how many copies a refusal names.
const maxNamedCopies = 10

func errCopiesWouldStay(target string, copies []*pb.DriveFile) error {
	names := cli.Described(copies[:min(len(copies), maxNamedCopies)], describeCopy)
	if more := len(copies) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	refusal := fault.Conflict.New("the content of %s would stay readable as %s", cli.Printable(target), strings.Join(names, ", "))
	return cli.WithHint(refusal, "destroy the copies too with --copies, or add --keep-copies")
}

func describeCopy(f *pb.DriveFile) string {
	return "version " + f.Version + " of " + cli.Printable(cmp.Or(f.Path, "a file that you may not read"))
}

func destroyCopies(ctx context.Context, c *client.Client, notes io.Writer, copies []*pb.DriveFile) error {
	left := 0
	for _, f := range copies {
		var err error = fault.Denied.New(`the path of this copy is hidden from you: an operator can find it with "acquired drive stat %s"`, f.Version)
		if f.Path != "" {
			_, err = c.Drive.Destroy(ctx, &pb.DestroyFileRequest{Path: f.Path, Version: f.Version})
		}
		if err != nil {
			left++
			fmt.Fprintf(notes, "Still stored as %s: %v\n", describeCopy(f), err)
			continue
		}
		fmt.Fprintf(notes, "Destroyed %s\n", describeCopy(f))
	}
	if left > 0 {
		return fault.Conflict.New("the file was destroyed, but its content remains in %s", cli.Count(left, "other version"))
	}
	return nil
}

// pruned is the result of "drive prune".
type pruned struct {
	Versions uint64 `json:"versions"`
	Bytes    uint64 `json:"bytes"`
	Shared   uint64 `json:"shared"`
}

func (p pruned) Table(w io.Writer) {
	fmt.Fprintf(w, "Deleted %s (%s)", cli.Count(p.Versions, "older version"), textfile.FormatSize(p.Bytes))
	if p.Shared > 0 {
		fmt.Fprintf(w, "; kept %s that a share names", cli.Count(p.Shared, "version"))
	}
	fmt.Fprintln(w)
}

func pruneCommand(g *cli.Globals) *cobra.Command {
	var keep uint32
	var age time.Duration
	cmd := &cobra.Command{
		Use: "prune PATH", Short: "Delete the older versions of a file, or of all files below a folder", Args: cli.Arguments(1, 1, "PATH"),
		Long: `Deletes older versions, also those of files in the trash, and frees their space at once. Current versions
stay, and so do those that a share names. With both flags, a version is deleted if either applies.
It requires Admin on the drive.`,
		Example: "  acquired drive prune /drive/physics/run7/checkpoints --keep 2",
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("older-than") && age < time.Second {
				return cli.Usage("--older-than must be at least 1s")
			}
			req := &pb.PruneVersionsRequest{Path: args[0], Keep: ifGiven(cmd, "keep", keep), OlderThanSeconds: wholeSeconds(age)}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				return prune(ctx, c, cmd.ErrOrStderr(), req)
			})
		},
	}
	argtype.Declare(cmd, argtype.DrivePath)
	cmd.Flags().Uint32Var(&keep, "keep", 0, "keep this many older versions of each file")
	cli.DurationVar(cmd.Flags(), &age, "older-than", 0, "delete only the versions that were replaced at least this long ago")
	return cli.AskFirst(cmd, nil)
}

// wholeSeconds rounds an --older-than duration up to seconds, so that nothing younger than the duration is affected.
func wholeSeconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

func prune(ctx context.Context, c *client.Client, notes io.Writer, req *pb.PruneVersionsRequest) (total pruned, err error) {
	for page, err := range client.Pages(ctx, c.Drive.Prune, req) {
		if err != nil && total.Versions > 0 {
			err = cli.WithHint(err, "the first %s deleted; run the command again for the rest", cli.Count(total.Versions, "version"))
		}
		if err != nil {
			return total, err
		}
		total = pruned{total.Versions + page.Versions, total.Bytes + page.Bytes, total.Shared + page.Shared}
	}
	return total, nameInnerDrives(ctx, c, notes, req.Path, "it keeps versions by its own rules, so prune it separately")
}

// withPrune adds --prune to "drive change".
func withPrune(g *cli.Globals, cmd *cobra.Command) *cobra.Command {
	now := cmd.Flags().Bool("prune", false, "also delete the older versions that exceed the drive's limits now")
	change := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		if !*now {
			return change(cmd, args)
		}
		if err := cli.CheckOneWrite(ctx, 2, "request the change without --prune"); err != nil {
			return err
		}
		if err := change(cmd, args); err != nil {
			return err
		}
		c, err := g.Connect(ctx)
		if err != nil {
			return err
		}
		defer c.Close()
		d, err := c.Drive.Describe(client.WithRead(ctx, client.Latest), &pb.DrivePathRequest{Path: args[0]})
		if err != nil {
			return err
		}
		age := time.Duration(d.Settings.GetVersionDays()) * 24 * time.Hour
		total, err := prune(ctx, c, cmd.ErrOrStderr(), &pb.PruneVersionsRequest{Path: d.Path, Keep: d.Settings.Versions, OlderThanSeconds: wholeSeconds(age)})
		if err == nil {
			total.Table(cmd.ErrOrStderr())
		}
		return err
	}
	return cli.AskFirst(cmd, func([]string) bool { return *now })
}
