package drive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/text/unicode/norm"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/command/drive/treesync"
	"acquired/proto/fault"
)

type putFlags struct {
	transferFlags
	treesync.Config
}

func putCommand(g *cli.Globals) *cobra.Command {
	var f putFlags
	cmd := &cobra.Command{
		Use: "put LOCAL... PATH", Short: "Upload files and directories", Args: cli.Arguments(2, math.MaxInt, "LOCAL... PATH"),
		Annotations: help.Everyday(),
		Long: `Uploads files and directories into the folder PATH. As with rsync, a directory with a trailing
slash stands for its contents, and a single file takes PATH as its name unless that is a folder
or ends with a slash. LOCAL - is the standard input, which is buffered in a temporary file.

A file that exists gets a new version, unless it is unchanged. Executable bits and symbolic links
are stored. A link is followed only if it is the only LOCAL or ends with a slash.

What is not uploaded, such as a dangling link or a file outside the upload that a link leads to, is
listed, and the exit status is then 1. If the command is interrupted, run it again: it sends only
what is missing.`,
		Example: `  acquired drive put plot.png /drive/physics/run7/
  acquired drive put results/ /drive/physics/run7/results --delete --dry-run`,
		RunE: func(cmd *cobra.Command, args []string) error {
			var result uploaded
			err := g.Ask(cmd, func(ctx context.Context, c *client.Client) (_ cli.Shape, err error) {
				result, err = f.put(ctx, cmd, c, args[:len(args)-1], args[len(args)-1])
				if g.Output != cli.FormatJSON || err != nil { // otherwise the JSON has them
					result.printNotes(cmd.ErrOrStderr())
				}
				return result, err
			})
			if err == nil && len(result.Skipped) > 0 {
				err = cli.WithHint(fmt.Errorf("skipped %s", cli.Count(len(result.Skipped), "path")), "to skip a name on purpose, use --exclude NAME")
			}
			return err
		},
	}
	argtype.Declare(cmd, argtype.Repeated(argtype.Text), argtype.CopiedPath)
	f.register(g, cmd)
	flags := cmd.Flags()
	flags.BoolVar(&f.New, "new", false, "refuse to replace a file")
	flags.StringVar(&f.IfVersion, "if-version", "", "refuse unless this is the file's current version")
	flags.StringArrayVar(&f.Exclude, "exclude", nil, "inside directories, neither upload nor delete the names that match this pattern, such as '*.tmp'; can be repeated")
	flags.BoolVar(&f.Delete, "delete", false, "after uploading, move what the directories do not have to the trash")
	flags.BoolVar(&f.DryRun, "dry-run", false, "list the changes, and make none")
	flags.BoolVar(&f.Checksum, "checksum", false, "compare the content of all files, even if their size and time are the same")
	flags.BoolVar(&f.FollowLinks, "follow-links", false, "upload what symbolic links lead to, even outside the directory")
	flags.BoolVar(&f.KeepLinks, "keep-links", false, "succeed even if a symbolic link leads to a file that is not uploaded")
	cmd.MarkFlagsMutuallyExclusive("follow-links", "keep-links")
	cmd.MarkFlagsMutuallyExclusive("new", "if-version")
	cli.Check(cmd, func(*cobra.Command, []string) error {
		for _, pattern := range f.Exclude {
			if _, err := path.Match(pattern, ""); err != nil || strings.Contains(pattern, "/") {
				return cli.Usage("invalid --exclude pattern %q: it matches one name, so use *, ? and [a-z], but no slash", pattern)
			}
		}
		return nil
	})
	return cmd
}

func (f *putFlags) put(ctx context.Context, cmd *cobra.Command, c *client.Client, locals []string, to string) (uploaded, error) {
	into, err := isFolder(ctx, c, to)
	if err != nil {
		return uploaded{}, err
	}
	// Where a directory goes must not depend on whether an interrupted attempt has created PATH.
	into = into || len(locals) > 1 || isDirectory(locals[0])
	if locals[0] == "-" {
		if into {
			return uploaded{}, cli.Usage("uploading standard input requires a full file path as the destination, and no other source")
		}
		spooled, err := spool(cmd.InOrStdin())
		defer os.Remove(spooled)
		if err != nil {
			return uploaded{}, err
		}
		locals = []string{spooled}
	}
	if f.Roots, err = rootsOf(locals, to, into); err != nil {
		return uploaded{}, err
	}
	if err := f.checkRoots(strings.TrimSuffix(to, "/")); err != nil {
		return uploaded{}, err
	}
	var total uint64
	if cli.IsTerminal(cmd.ErrOrStderr()) && !f.DryRun {
		_, total = f.Measure()
	}
	options, stop := f.start(cmd, total)
	f.Transfer = options
	result, err := treesync.Run(ctx, c.Drive, f.Config)
	stop()
	if !f.DryRun && (result.Files > 0 || errors.Is(err, fault.Unavailable) || ctx.Err() != nil) {
		err = cli.WithHint(err, "uploaded so far: %s; run the command again to resume", cli.Count(result.Files, "file"))
	}
	return uploadedOf(to, result, f.DryRun), err
}

func isDirectory(local string) bool {
	info, err := os.Stat(local)
	return err == nil && info.IsDir()
}

// spool copies the standard input to a temporary file, which the caller removes even after an error.
func spool(stdin io.Reader) (name string, err error) {
	file, err := os.CreateTemp("", "acquired-put-*")
	if err != nil {
		return "", err
	}
	_, err = io.Copy(file, stdin)
	return file.Name(), cmp.Or(err, file.Close())
}

// rootsOf pairs each local source with its destination in the drive. If into is set, a source keeps its name inside
// the folder to. A source that ends with a slash, "." or ".." stands for its contents, and maps to the folder itself.
func rootsOf(locals []string, to string, into bool) (roots []treesync.Root, err error) {
	sources := make(map[string]string)
	for _, local := range locals {
		if _, err := os.Lstat(local); err != nil {
			return nil, &cli.UsageError{Err: err}
		}
		if info, err := os.Stat(local); len(locals) == 1 && (err != nil || !info.IsDir() && !info.Mode().IsRegular()) {
			return nil, cli.Usage("%s is neither a regular file nor a directory: to upload from a pipe, use - for standard input", local)
		}
		root := treesync.Root{Source: local, Path: strings.TrimSuffix(to, "/")}
		if name := filepath.Base(local); into && !os.IsPathSeparator(local[len(local)-1]) && name != "." && name != ".." {
			root.Path += "/" + norm.NFC.String(name)
		}
		if other, taken := sources[root.Path]; taken {
			return nil, cli.Usage("%s and %s would both be uploaded to %s", other, local, root.Path)
		}
		sources[root.Path], roots = local, append(roots, root)
	}
	return roots, nil
}

// checkRoots refuses flags that make no sense for the sources.
func (f *putFlags) checkRoots(to string) error {
	if f.IfVersion != "" {
		if files, _ := f.Measure(); files != 1 {
			return cli.Usage("--if-version applies only to a single file")
		}
	}
	if !f.Delete {
		return nil
	}
	hasDirectory := false
	for _, root := range f.Roots {
		if root.Path == to && len(f.Roots) > 1 {
			return cli.Usage("--delete allows only one source, because it deletes everything in %s that is not in %s", to, root.Source)
		}
		hasDirectory = hasDirectory || isDirectory(root.Source)
	}
	if !hasDirectory {
		return cli.Usage("--delete requires a directory to upload")
	}
	return nil
}

// uploaded is the result of put.
type uploaded struct {
	transferred
	Changes  []treesync.Change `json:"changes,omitempty"`
	Skipped  []treesync.Note   `json:"skipped,omitempty"`
	Warnings []treesync.Note   `json:"warnings,omitempty"`
}

func uploadedOf(to string, result treesync.Result, dryRun bool) uploaded {
	u := uploaded{transferred: resultOf("Uploaded", to, result.Summary), Changes: result.Changes, Skipped: result.Skipped, Warnings: result.Warnings}
	u.Deleted = result.Deleted
	if dryRun {
		u.verb = "Would upload"
	}
	return u
}

func (u uploaded) Table(w io.Writer) {
	for _, change := range u.Changes {
		cli.Row(w, change.Action, cli.Printable(change.Path))
	}
	u.transferred.Table(w)
}

func (u uploaded) printNotes(w io.Writer) {
	for _, note := range u.Warnings {
		fmt.Fprintf(w, "warning: %s: %s\n", cli.Printable(note.Path), cli.Printable(note.Reason))
	}
	for _, note := range u.Skipped {
		fmt.Fprintf(w, "skipped %s: %s\n", cli.Printable(note.Path), cli.Printable(note.Reason))
	}
}
