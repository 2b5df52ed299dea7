package cluster

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// restorePreview uploads a snapshot to get the report that restoring it would produce, without changing anything.
type restorePreview struct {
	file    *os.File
	secrets *backupSecrets
	// drill is nil unless the restore would begin a drill, which is a rehearsal that cannot affect the outside world.
	drill *pb.BeginDrillRequest
}

// print implements restore --dry-run.
func (p restorePreview) print(g *cli.Globals, cmd *cobra.Command) error {
	return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
		report, err := p.fetch(ctx, c, cmd.ErrOrStderr())
		if err != nil {
			return nil, err
		}
		return p.answer(report), nil
	})
}

// printBeforePrompt prints the preview before the confirmation prompt, and returns its report or nil. A failure is only
// printed, because a restore must remain possible without its preview.
func (p restorePreview) printBeforePrompt(g *cli.Globals, cmd *cobra.Command) *pb.RestoreSnapshotResponse {
	notes := cmd.ErrOrStderr()
	report, err := p.printTable(cmd.Context(), g, notes)
	if err != nil {
		fmt.Fprintf(notes, "Cannot preview the restore: %s\n", cli.Printable(err.Error()))
	}
	fmt.Fprintln(notes)
	return report
}

func (p restorePreview) printTable(ctx context.Context, g *cli.Globals, notes io.Writer) (*pb.RestoreSnapshotResponse, error) {
	c, err := g.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	report, err := p.fetch(ctx, c, notes)
	if err != nil {
		return nil, err
	}
	return report, cli.FormatTable.Show(notes, p.answer(report))
}

func (p restorePreview) fetch(ctx context.Context, c *client.Client, notes io.Writer) (*pb.RestoreSnapshotResponse, error) {
	upload := snapshotUpload{open: pb.ClusterClient.PreviewRestore, options: p.secrets.options(), activity: "checks", notes: notes}
	upload.options.AssumeDrill = p.drill
	return upload.sendToLeader(ctx, c, p.file, &p.secrets.identity)
}

func (p restorePreview) answer(report *pb.RestoreSnapshotResponse) cli.Answer {
	return cli.Answer{Message: report.ProtoReflect(), Print: func(w io.Writer, _ proto.Message) {
		printRestorePreview(w, cli.Printable(p.file.Name()), report)
	}}
}

func printRestorePreview(w io.Writer, name string, report *pb.RestoreSnapshotResponse) {
	if proto.Size(report) == 0 {
		cli.Row(w, "Verified "+name+", and changed nothing. Restoring it now would drop everything written since it was saved, and list nothing.")
		return
	}
	cli.Row(w, "Verified "+name+", and changed nothing. Restoring it now would report:")
	for _, issuer := range report.RemovedIssuers {
		cli.Row(w, "removed issuer", issuer)
	}
	printRestoreReport(w, report)
	printPaused(w, report.Paused)
	if report.RevivesAccess {
		cli.Row(w)
		cli.Row(w, "This restore undoes changes to access, so it requires --revive-access.")
	}
}
