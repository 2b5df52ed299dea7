package drive

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/text/unicode/norm"

	"acquired/client"
	"acquired/client/drive"
	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

type putFlags struct {
	transferFlags
	onlyNew   bool
	ifVersion string
	exclude   []string
}

func putCommand(g *cli.Globals) *cobra.Command {
	var f putFlags
	cmd := &cobra.Command{
		Use: "put LOCAL... PATH", Short: "Upload files and directories", Args: cli.Arguments(2, math.MaxInt, "LOCAL... PATH"),
		Long: `Uploads files and directories into the folder PATH. As with rsync, a directory with a trailing
slash stands for its contents, and a single file takes PATH as its name unless that is a folder
or ends with a slash. LOCAL - is the standard input, which is buffered in a temporary file.

A file that exists gets a new version, unless its content is the same. If the command is
interrupted, run it again: it sends only what is missing. Symbolic links to files are followed.`,
		Example: `  acquired drive put plot.png /drive/physics/run7/
  acquired drive put results/ /drive/physics/run7/results`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				return f.put(ctx, cmd, c, args[:len(args)-1], args[len(args)-1])
			})
		},
	}
	f.register(g, cmd)
	cmd.Flags().BoolVar(&f.onlyNew, "new", false, "refuse to replace a file")
	cmd.Flags().StringVar(&f.ifVersion, "if-version", "", "refuse unless this is the file's current version")
	cmd.Flags().StringArrayVar(&f.exclude, "exclude", nil, "inside directories, skip the names that match this pattern, such as '*.tmp'; can be repeated")
	cmd.MarkFlagsMutuallyExclusive("new", "if-version")
	cli.Check(cmd, func(*cobra.Command, []string) error {
		for _, pattern := range f.exclude {
			if _, err := path.Match(pattern, ""); err != nil || strings.Contains(pattern, "/") {
				return cli.Usage("--exclude %q is not a pattern for a name: use *, ? and [a-z], and no slash", pattern)
			}
		}
		return nil
	})
	return cmd
}

func (f *putFlags) put(ctx context.Context, cmd *cobra.Command, c *client.Client, locals []string, to string) (cli.Shape, error) {
	into, err := isFolder(ctx, c, to)
	if err != nil {
		return nil, err
	}
	// Where a directory goes must not depend on whether an interrupted attempt has created PATH.
	if info, err := os.Stat(locals[0]); err == nil && info.IsDir() {
		into = true
	}
	roots, cleanUp, err := rootsOf(cmd.InOrStdin(), locals, to, into || len(locals) > 1)
	defer cleanUp()
	if err != nil {
		return nil, err
	}
	// The first walk finds the total, and anything that cannot be uploaded, before the first byte is sent.
	var total, count uint64
	if err := f.walkAll(roots, func(_ drive.Upload, size int64) bool { total, count = total+uint64(size), count+1; return true }); err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	if f.ifVersion != "" && count != 1 {
		return nil, cli.Usage("--if-version is for a single file")
	}
	files, stop := f.start(cmd, c, total)
	summary, err := files.Put(ctx, func(yield func(drive.Upload, error) bool) {
		err := f.walkAll(roots, func(u drive.Upload, _ int64) bool {
			u.New, u.IfVersion = f.onlyNew, f.ifVersion
			return yield(u, nil)
		})
		if err != nil && !errors.Is(err, fs.SkipAll) {
			yield(drive.Upload{}, err)
		}
	})
	stop()
	if summary.Files > 0 || errors.Is(err, fault.Unavailable) || ctx.Err() != nil {
		err = cli.WithHint(err, "uploaded so far: %s; run the command again to resume", cli.Count(summary.Files, "file"))
	}
	return resultOf("Uploaded", to, summary), err
}

// rootsOf pairs each argument with its path in the drive.
func rootsOf(stdin io.Reader, locals []string, to string, into bool) (roots []drive.Upload, cleanUp func(), err error) {
	cleanUp = func() {}
	if locals[0] == "-" {
		if into {
			return nil, cleanUp, cli.Usage("the standard input needs the full path of a file, and no other source")
		}
		spool, err := os.CreateTemp("", "acquired-put-*")
		if err != nil {
			return nil, cleanUp, err
		}
		_, err = io.Copy(spool, stdin)
		return []drive.Upload{{Source: spool.Name(), Path: to}}, func() { _ = os.Remove(spool.Name()) }, cmp.Or(err, spool.Close())
	}
	sources := make(map[string]string)
	for _, local := range locals {
		root := drive.Upload{Source: local, Path: strings.TrimSuffix(to, "/")}
		if name := filepath.Base(local); into && !os.IsPathSeparator(local[len(local)-1]) && name != "." && name != ".." {
			if root.Path, err = child(root.Path, local); err != nil {
				return nil, cleanUp, &cli.UsageError{Err: err}
			}
		}
		if other, taken := sources[root.Path]; taken {
			return nil, cleanUp, cli.Usage("%s and %s would both become %s", other, local, root.Path)
		}
		sources[root.Path], roots = local, append(roots, root)
	}
	return roots, cleanUp, nil
}

// child returns the path that a local file gets in a folder of a drive.
func child(folder, local string) (string, error) {
	name := filepath.Base(local)
	if !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return "", fault.Invalid.New("the name of %q is not UTF-8 without control characters: rename it, or skip it with --exclude", local)
	}
	normal := norm.NFC.String(name)
	if normal != name {
		this, _ := os.Lstat(local)
		if twin, err := os.Lstat(filepath.Join(filepath.Dir(local), normal)); err == nil && !os.SameFile(this, twin) {
			return "", fault.Invalid.New("%+q and %+q differ only in their Unicode form, and would become one file: rename one", local, normal)
		}
	}
	return folder + "/" + normal, nil
}

// walkAll visits the files and the empty directories at and below the roots. It returns fs.SkipAll if
// visit returns false.
func (f *putFlags) walkAll(roots []drive.Upload, visit func(u drive.Upload, size int64) bool) error {
	for _, root := range roots {
		if err := f.walk(root, true, visit); err != nil {
			return err
		}
	}
	return nil
}

func (f *putFlags) excludes(entry fs.DirEntry) bool {
	return slices.ContainsFunc(f.exclude, func(pattern string) bool {
		matches, _ := path.Match(pattern, entry.Name()) // the patterns have been checked
		return matches
	})
}

func (f *putFlags) walk(at drive.Upload, top bool, visit func(u drive.Upload, size int64) bool) error {
	info, err := os.Stat(at.Source)
	if err != nil {
		return err
	}
	size := info.Size()
	if info.IsDir() {
		if own, err := os.Lstat(at.Source); err == nil && !own.IsDir() && !top {
			return fault.Invalid.New("%s is a symbolic link to a directory, which is not followed: skip it with --exclude, and upload it separately", at.Source)
		}
		entries, err := os.ReadDir(at.Source)
		entries = slices.DeleteFunc(entries, f.excludes)
		for i := 0; i < len(entries) && err == nil; i++ {
			next := drive.Upload{Source: filepath.Join(at.Source, entries[i].Name())}
			if next.Path, err = child(at.Path, next.Source); err == nil {
				err = f.walk(next, false, visit)
			}
		}
		if err != nil || len(entries) > 0 {
			return err
		}
		at.Source, size = "", 0
	} else if !info.Mode().IsRegular() {
		return fault.Invalid.New("%s is neither a regular file nor a directory: skip it with --exclude", at.Source)
	}
	if !visit(at, size) {
		return fs.SkipAll
	}
	return nil
}
