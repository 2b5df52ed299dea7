package cluster

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/server"
)

// offlineSnapshot is a snapshot of a stopped node. Its own fields are those of server.DataDirReport.
type offlineSnapshot struct {
	snapshot
	LastTerm    uint64 `json:"last_term"`
	LastIndex   uint64 `json:"last_index"`
	Unconfirmed uint64 `json:"unconfirmed"`
	Incomplete  bool   `json:"incomplete"`
	Superseded  bool   `json:"superseded"`
	Quarantine  string `json:"quarantine"`
}

// saveDataDir is "snapshot save --data".
func saveDataDir(cmd *cobra.Command, g *cli.Globals, dir, path string) error {
	if dir == "" {
		return cli.Usage("--data is empty: name the data directory of a stopped node")
	}
	if path == "-" {
		return streamDataDir(cmd, dir)
	}
	// The temporary copy goes beside the file, because /tmp is often small or in memory.
	tempDir := filepath.Dir(path)
	if isInside(tempDir, dir) {
		return cli.Usage("%s is inside the data directory: save the snapshot elsewhere", path)
	}
	var report server.DataDirReport
	saved, err := writeSnapshot(path, func(to io.Writer) (err error) {
		report, err = server.SnapshotDataDir(cmd.Context(), dir, tempDir, to)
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
	const sentence = "Saved and verified %s, with the state of %s at index %d\n%s"
	return g.Output.Show(cmd.OutOrStdout(), cli.Say(result, sentence, path, saved.Node, saved.Index, describeLogEnd(report)))
}

func streamDataDir(cmd *cobra.Command, dir string) error {
	if isInside(os.TempDir(), dir) {
		return cli.Usage("%s is inside the data directory: set TMPDIR to another directory", os.TempDir())
	}
	report, err := server.SnapshotDataDir(cmd.Context(), dir, os.TempDir(), cmd.OutOrStdout())
	if err != nil {
		return err
	}
	warnOfDataDir(cmd, report)
	fmt.Fprintln(cmd.ErrOrStderr(), describeLogEnd(report))
	return nil
}

func describeLogEnd(report server.DataDirReport) string {
	return fmt.Sprintf("Last term %d, last index %d, unconfirmed entries: %d", report.LastTerm, report.LastIndex, report.Unconfirmed)
}

func warnOfDataDir(cmd *cobra.Command, report server.DataDirReport) {
	if report.Incomplete {
		cli.Warn(cmd, "the data directory is incomplete: the node had not caught up with its cluster, so another node or a backup may have more")
	}
	if report.Superseded {
		cli.Warn(cmd, "the node is superseded: the snapshot lacks the writes of the rebuilt cluster")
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
