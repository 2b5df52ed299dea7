package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/proto/fault"
	"acquired/server"
)

// This file implements `cluster snapshot save --data`, which builds a snapshot from the data directory of a stopped
// node. With --until, it replays the node's log only up to an earlier point, for a point-in-time restore.

// offlineSnapshot is the command's output. See server.DataDirReport for the meaning of the additional fields.
type offlineSnapshot struct {
	snapshot
	LastTerm    uint64 `json:"last_term"`
	LastIndex   uint64 `json:"last_index"`
	Unconfirmed uint64 `json:"unconfirmed"`
	Incomplete  bool   `json:"incomplete"`
	Superseded  bool   `json:"superseded"`
	Quarantine  string `json:"quarantine"`
}

// offlineFlags are the flags of "snapshot save" for a stopped node.
type offlineFlags struct {
	dir, backup, until string
	identity           identityFlag
	diskKeys           []string
}

func (f *offlineFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.dir, "data", "", "save the data `directory` of a stopped node (offline)")
	cmd.Flags().StringVar(&f.until, "until", "", "with --data: stop after this log index, or before this time, such as 2027-01-31T14:04:00+01:00 or -2h. A date excludes that day (UTC)")
	argtype.DeclareFlag(cmd.Flags(), "until", argtype.ExclusiveEnd)
	cmd.Flags().StringVar(&f.backup, "from", "", "with --until: the backup `file` to start from (default: the state on the node's disk)")
	cmd.Flags().StringArrayVar(&f.diskKeys, "disk-key", nil, "with --data: the `file` of the node's disk key. Give both keys if a rotation was interrupted")
	f.identity.register(cmd)
}

func (f *offlineFlags) check(flags *pflag.FlagSet) error {
	switch {
	case flags.Changed("data") && f.dir == "":
		return cli.Usage("--data is empty: name the data directory of a stopped node")
	case flags.Changed("until") && f.until == "":
		return cli.Usage("--until is empty: give a log index or a time")
	case f.until != "" && f.dir == "":
		return cli.Usage("--until requires --data, the data directory of a stopped node")
	case len(f.diskKeys) > 0 && f.dir == "":
		return cli.Usage("--disk-key requires --data: a running node decrypts its own state")
	case f.backup != "" && f.until == "":
		return cli.Usage("--from requires --until")
	case f.identity != "" && f.backup == "":
		return cli.Usage("--identity requires --from")
	}
	return nil
}

// parsePoint parses --until. A positive integer is a log index, and anything else must be a time.
func parsePoint(until string, now time.Time) (server.RestorePoint, error) {
	index, err := strconv.ParseUint(until, 10, 64)
	if err == nil && index > 0 {
		return server.RestorePoint{Index: index}, nil
	}
	nanos, err := cli.ParseInstant("until", until, now)
	if err != nil {
		return server.RestorePoint{}, cli.Usage("--until %q must be a log index of 1 or more, or a time with its zone, such as 2027-01-31T14:04:00Z, 2027-01-31T15:04:00+01:00 or -2h", until)
	}
	return server.RestorePoint{Before: time.Unix(0, nanos)}, nil
}

// write writes the snapshot that the flags select.
func (f *offlineFlags) write(ctx context.Context, tempDir string, to io.Writer) (report server.DataDirReport, err error) {
	if f.until == "" {
		return f.writePoint(ctx, tempDir, nil, to)
	}
	point, err := parsePoint(f.until, time.Now())
	if err != nil {
		return report, err
	}
	if f.backup != "" {
		file, err := os.Open(f.backup)
		if err != nil {
			return report, &cli.UsageError{Err: err}
		}
		defer file.Close()
		point.Backup, err = f.identity.open(file)
		if err != nil {
			return report, err
		}
	}
	return f.writePoint(ctx, tempDir, &point, to)
}

// writePoint writes the state at point, or at the end of the log if point is nil. A missing or wrong disk key is a
// usage error, so that the exit status is the same as the agent's.
func (f *offlineFlags) writePoint(ctx context.Context, tempDir string, point *server.RestorePoint, to io.Writer) (server.DataDirReport, error) {
	var keys []*server.DiskKey
	for _, path := range f.diskKeys {
		key, err := readDiskKey("--disk-key", path, f.dir)
		if err != nil {
			return server.DataDirReport{}, err
		}
		keys = append(keys, key)
	}
	report, err := server.SnapshotEncryptedDataDir(ctx, f.dir, tempDir, keys, point, to)
	if refusal, ok := errors.AsType[*fault.Fault](err); ok && refusal.Details["missing_disk_key"] != "" {
		err = &cli.UsageError{Err: err}
	}
	return report, err
}

// save writes the snapshot to a new file at path, or to standard output if path is "-".
func (f *offlineFlags) save(cmd *cobra.Command, g *cli.Globals, path string, recipients []age.Recipient) error {
	if path == "-" {
		return f.stream(cmd, recipients)
	}
	// The temporary copy goes beside the file, because /tmp is often small or in memory.
	tempDir := filepath.Dir(path)
	if isInside(tempDir, f.dir) {
		return cli.Usage("%s is inside the data directory: save the snapshot elsewhere", path)
	}
	var report server.DataDirReport
	saved, err := writeSnapshot(path, recipients, func(to io.Writer) (err error) {
		report, err = f.write(cmd.Context(), tempDir, to)
		return err
	})
	if err != nil {
		return err
	}
	warnOfDataDir(cmd, report)
	result := offlineSnapshot{
		snapshot: saved, LastTerm: report.LastTerm, LastIndex: report.LastIndex, Unconfirmed: report.Unconfirmed,
		Incomplete: report.Incomplete, Superseded: report.Superseded, Quarantine: report.Quarantine,
	}
	const sentence = "Saved and verified %s, with the state of %s at index %d\n%s\nLast write in the snapshot: %s"
	return g.Output.Show(cmd.OutOrStdout(), cli.Say(result, sentence, path, saved.Node, saved.Index, f.describeLogEnd(report), cli.TruncateTime(saved.LastWrite)))
}

func (f *offlineFlags) stream(cmd *cobra.Command, recipients []age.Recipient) error {
	if isInside(os.TempDir(), f.dir) {
		return cli.Usage("%s is inside the data directory: set TMPDIR to another directory", os.TempDir())
	}
	var report server.DataDirReport
	err := streamSnapshot(cmd.OutOrStdout(), recipients, func(to io.Writer) (err error) {
		report, err = f.write(cmd.Context(), os.TempDir(), to)
		return err
	})
	if err != nil {
		return err
	}
	warnOfDataDir(cmd, report)
	fmt.Fprintln(cmd.ErrOrStderr(), f.describeLogEnd(report))
	return nil
}

func (f *offlineFlags) describeLogEnd(report server.DataDirReport) string {
	if f.until != "" {
		return fmt.Sprintf("The node's log ends at index %d", report.LastIndex)
	}
	return fmt.Sprintf("Last term %d, last index %d, unconfirmed entries: %d", report.LastTerm, report.LastIndex, report.Unconfirmed)
}

func warnOfDataDir(cmd *cobra.Command, report server.DataDirReport) {
	if report.Incomplete {
		cli.Warn(cmd, "the data directory is incomplete: the node had not caught up with its cluster, so another node or a backup may have more")
	}
	if report.Superseded {
		cli.Warn(cmd, "this node belongs to a cluster that was since rebuilt, so the snapshot lacks the writes of the rebuilt cluster")
	}
	if report.Quarantine != "" {
		cli.Warn(cmd, "the node is in quarantine: "+report.Quarantine)
	}
}

// isInside reports whether dir is root or below it, also through symbolic links.
func isInside(dir, root string) bool {
	rootInfo, err := os.Stat(root)
	if err != nil {
		return false
	}
	var child os.FileInfo
	for ; ; dir += "/.." {
		info, err := os.Stat(dir)
		if err != nil || os.SameFile(info, child) { // "/" is its own parent
			return false
		}
		if os.SameFile(info, rootInfo) {
			return true
		}
		child = info
	}
}
