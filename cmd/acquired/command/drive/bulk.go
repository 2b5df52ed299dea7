package drive

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/client/drive"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// batcher sends any number of file operations (steps) in batches of maxBatch. Each batch is atomic, but the whole
// sequence is not.
type batcher struct {
	client *client.Client
	// requestID, if set, makes each batch idempotent.
	requestID string
	steps     []*pb.FileStep
	applied   int
}

func (b *batcher) add(ctx context.Context, step *pb.FileStep) error {
	if b.steps = append(b.steps, step); len(b.steps) < maxBatch {
		return nil
	}
	return b.flush(ctx)
}

func (b *batcher) flush(ctx context.Context) error {
	if len(b.steps) == 0 {
		return nil
	}
	if b.requestID != "" {
		ctx = client.WithRequestID(ctx, fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, b.applied, " ", b.requestID))))
	}
	if _, err := op(ctx, b.client, b.steps...); err != nil {
		return err
	}
	b.applied, b.steps = b.applied+len(b.steps), nil
	return nil
}

// copied is the result of "drive cp".
type copied struct {
	Files int `json:"files"`
	to    string
}

func (c copied) Table(w io.Writer) {
	fmt.Fprintf(w, "Copied %s to %s\n", cli.Count(c.Files, "file"), cli.Printable(c.to))
}

func cpCommand(g *cli.Globals) *cobra.Command {
	id := cli.RequestFlag{Alone: true}
	var overwrite bool
	cmd := &cobra.Command{
		Use: "cp FROM... TO", Short: "Copy files and folders without transferring their bytes", Args: sourcesAndDestination,
		Long: `Copies the current versions of files and folders into the folder TO, in atomic batches of 1000.
As with rsync, a folder with a trailing slash stands for its contents, and a single file takes TO
as its name unless that is a folder or ends with a slash. Nothing is overwritten without --overwrite.`,
		Example: "  acquired drive cp /drive/physics/run7/results/ /drive/physics/paper/data",
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				run := copier{batcher: batcher{client: c, requestID: id.Resolve()}, overwrite: overwrite, notes: cmd.ErrOrStderr()}
				sources, to := args[:len(args)-1], args[len(args)-1]
				err := id.Explain(run.copyAll(ctx, sources, to))
				if run.applied > 0 {
					err = cli.WithHint(err, "the first %d files and folders were copied", run.applied)
				}
				return copied{run.files, to}, err
			})
		},
	}
	argtype.Declare(cmd, argtype.Repeated(argtype.CopiedPath), argtype.CopiedPath)
	id.Register(cmd.Flags())
	cmd.Flags().BoolVar(&overwrite, "overwrite", false, "add a version to a file that exists")
	return cmd
}

type copier struct {
	batcher
	overwrite bool
	files     int
	notes     io.Writer
}

func (c *copier) copyAll(ctx context.Context, sources []string, to string) error {
	into, err := isFolder(ctx, c.client, to)
	if err != nil {
		return err
	}
	for _, from := range sources {
		source, err := c.client.Drive.Stat(ctx, &pb.StatFileRequest{Path: from})
		switch {
		case err != nil:
		case strings.HasSuffix(from, "/"):
			err = c.copyFolder(ctx, source.Path, asFolder(to))
		case source.Folder:
			err = c.copyFolder(ctx, source.Path, asFolder(to)+asFolder(source.Name))
		case into || len(sources) > 1:
			err = c.copyFile(ctx, from, asFolder(to)+source.Name)
		default:
			err = c.copyFile(ctx, from, to)
		}
		if err != nil {
			return err
		}
	}
	return c.flush(ctx)
}

func (c *copier) copyFile(ctx context.Context, from, to string) error {
	c.files++
	return c.add(ctx, &pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: from, To: to, Replace: c.overwrite}}})
}

// copyFolder adds the steps that copy a folder with everything below it. Both paths must end with a slash.
func (c *copier) copyFolder(ctx context.Context, from, to string) error {
	if strings.HasPrefix(to, from) {
		return fault.Conflict.New("%s cannot be copied into itself", from)
	}
	if err := c.add(ctx, mkdirStep(to)); err != nil {
		return err
	}
	for f, err := range drive.Below(ctx, c.client.Drive, from) {
		if err != nil {
			return err
		}
		if target := to + strings.TrimPrefix(f.Path, from); f.Folder {
			err = c.add(ctx, mkdirStep(target))
		} else {
			err = c.copyFile(ctx, f.Path, target)
		}
		if err != nil {
			return err
		}
	}
	return nameInnerDrives(ctx, c.client, c.notes, from, "a copy would not have its access rules, so copy it separately")
}

// queued is the result of "drive tier".
type queued struct {
	// Files counts versions if all is set.
	Files int    `json:"files"`
	Tier  string `json:"tier"`
	all   bool
}

func (q queued) Table(w io.Writer) {
	unit := "file"
	if q.all {
		unit = "version"
	}
	fmt.Fprintf(w, "Moving %s to tier %s; acquired drive uploads lists the pending moves\n", cli.Count(q.Files, unit), q.Tier)
}

func tierCommand(g *cli.Globals) *cobra.Command {
	var minAge time.Duration
	var all bool
	cmd := &cobra.Command{
		Use: "tier PATH TIER", Short: "Move a file, or all files below a folder, to another storage tier", Args: cli.Arguments(2, 2, "PATH TIER"),
		Long: `Reserves space in TIER for the current versions, also those in inner drives, which the cluster then copies
in the background. The files stay readable meanwhile. Naming a file's present tier cancels its pending
move. New files still go to the tier of their drive, which "drive change --tier" sets.`,
		Example: "  acquired drive tier /drive/physics/run7 cold --older-than 180d",
		RunE: func(cmd *cobra.Command, args []string) error {
			if minAge < 0 {
				return cli.Usage("--older-than cannot be negative")
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				result, move := queued{Tier: args[1], all: all}, moveCurrentVersions
				if all {
					move = moveAllVersions
				}
				err := withInnerDrives(ctx, c, cmd.ErrOrStderr(), args[0], func(path string) error {
					moving, err := move(ctx, c, path, result.Tier, minAge)
					result.Files += moving
					return err
				})
				return result, err
			})
		},
	}
	argtype.Declare(cmd, argtype.DrivePath, argtype.Text)
	cli.DurationVar(cmd.Flags(), &minAge, "older-than", 0, "move only the versions that were uploaded at least this long ago")
	cmd.Flags().BoolVar(&all, "all", false, "also move older versions, and what was removed from PATH to the trash")
	return cmd
}

func moveCurrentVersions(ctx context.Context, c *client.Client, at, tier string, minAge time.Duration) (moving int, err error) {
	moves := batcher{client: c}
	for f, err := range drive.Below(ctx, c.Drive, at) {
		if err != nil {
			return 0, err
		}
		if f.Folder || minAge > 0 && time.Since(time.Unix(0, f.CreatedUnixNanos)) < minAge {
			continue
		}
		if f.Tier != tier {
			moving++
		}
		if err := moves.add(ctx, &pb.FileStep{Step: &pb.FileStep_Tier{Tier: &pb.SetFileTier{Path: f.Path, Tier: tier}}}); err != nil {
			return 0, err
		}
	}
	if err := moves.flush(ctx); err != nil {
		return 0, err
	}
	return moving, nil
}

func moveAllVersions(ctx context.Context, c *client.Client, at, tier string, minAge time.Duration) (moving int, err error) {
	for page, err := range client.Pages(ctx, c.Drive.Retier, &pb.RetierVersionsRequest{Path: at, Tier: tier, OlderThanSeconds: wholeSeconds(minAge)}) {
		if err != nil {
			return moving, err
		}
		moving += int(page.Versions)
	}
	return moving, nil
}
