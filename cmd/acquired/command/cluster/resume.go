package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file implements `cluster resume`. After a restore, work that cannot be undone is held until this command
// releases it. The command also ends a drill, which is a restore rehearsal that cannot affect the outside world. With
// --take-over, a cluster that was rebuilt from a backup replaces the original, and claims its file stores.

func resumeCommand(g *cli.Globals) *cobra.Command {
	var yes, dryRun bool
	req := &pb.ResumeRequest{}
	cmd := &cobra.Command{
		Use:         "resume",
		Short:       "Release the work that waits after a restore, or end a drill",
		Annotations: help.Everyday(),
		Long: `After a restore, work that cannot be undone waits for resume: running jobs that may have ended, sending
notifications again, cancelling Slurm jobs and deleting stored objects. --dry-run lists it.

resume also ends a drill. The cluster then sends its queued notifications, hands out jobs and syncs
directories, so never resume a copy of a cluster that is still running.

If all voters have new addresses, mail, webhooks and deletions from the stores wait for resume. Never
resume a clone: it would mail your users, and delete the original's files.

A rebuilt cluster can only read the stores of the cluster that saved the snapshot. --take-over makes
them writable here, and read-only there. It exits with status 1 if any store stays read-only.

--take-over also raises a rebuilt cluster's generation, which stops the original's nodes for good once
the two can reach each other. If the original is serving right now, that requires --supersede: without
it, resume changes nothing and exits with status 1.`,
		Example: `  acquired cluster resume --dry-run
  acquired cluster resume --discard notifications
  acquired cluster resume --take-over`,
		Args: cli.Arguments(0, 0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dryRun {
				return g.Ask(cmd, listPaused)
			}
			if req.Supersede && !req.TakeOver {
				return cli.Usage("--supersede requires --take-over")
			}
			var res *pb.ResumeResponse
			err := g.Ask(cmd, func(ctx context.Context, c *client.Client) (_ cli.Shape, err error) {
				if !yes {
					if err := confirmResume(cmd, c); err != nil {
						return nil, err
					}
				}
				res, err = c.Cluster.Resume(ctx, req)
				return cli.Answer{Message: res.ProtoReflect(), Print: printResumed}, err
			})
			if err != nil {
				return err
			}
			if req.TakeOver {
				return verifyTakeOver(cmd.ErrOrStderr(), res)
			}
			if res.GenerationWarning != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), "Warning:", res.GenerationWarning)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&req.TakeOver, "take-over", false, "take over the stores that belong to another cluster")
	cmd.Flags().BoolVar(&req.Supersede, "supersede", false, "with --take-over, stop the original cluster even if it is serving")
	cmd.Flags().BoolVar(&yes, "yes", false, "end a drill or accept new addresses without asking for confirmation")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list what waits, and change nothing")
	cmd.Flags().StringSliceVar(&req.Discard, "discard", nil, "give up held work of this `KIND`: jobs are cancelled, and notifications deleted")
	return cmd
}

// verifyTakeOver returns an error if the original cluster still serves, or a store stays read-only. If there was
// nothing to take over, it only prints a note, because repeating the command must succeed.
func verifyTakeOver(notes io.Writer, res *pb.ResumeResponse) error {
	if res.GenerationWarning != "" {
		return fault.Conflict.New("%s", res.GenerationWarning)
	}
	if len(res.Paused) > 0 {
		return fault.Conflict.New("could not take over %s", cli.Count(len(res.Paused), "store"))
	}
	if res.Generation == 0 && len(res.TakenOver) == 0 {
		fmt.Fprintln(notes, "Nothing was taken over: this cluster has taken over already, or was not rebuilt from a snapshot.")
		fmt.Fprintln(notes, "If you are rebuilding it, check that the restore succeeded, and that the context names the new nodes.")
	}
	return nil
}

func listPaused(ctx context.Context, c *client.Client) (cli.Shape, error) {
	res, err := c.Cluster.Paused(ctx, &pb.PausedRequest{ListItems: true})
	return cli.Answer{Message: res.ProtoReflect(), Print: func(w io.Writer, _ proto.Message) {
		if len(res.Paused) == 0 {
			cli.Row(w, "Nothing is paused or read-only")
		}
		printPaused(w, res.Paused)
	}}, err
}

// deletionsKind identifies the pause of mail, webhooks and deletions from file stores. That pause begins when all voters
// have new addresses, because the cluster may then be a clone.
const deletionsKind = "deletions"

// confirmResume asks for confirmation if the cluster may be a copy of another: it is in a drill, or its deletions are
// paused.
func confirmResume(cmd *cobra.Command, c *client.Client) error {
	res, err := c.Cluster.Paused(client.WithRead(cmd.Context(), client.Latest), &pb.PausedRequest{})
	if err != nil {
		return err
	}
	isPaused := func(kind string) bool {
		return slices.ContainsFunc(res.Paused, func(p *pb.PausedPart) bool { return p.Kind == kind })
	}
	if isPaused(deletionsKind) {
		fmt.Fprintln(cmd.ErrOrStderr(), "Warning: all voters have new addresses. If this cluster is a clone, resuming lets it mail your users and delete the original's files.")
	}
	switch {
	case isPaused("drill"):
		return confirmEndOfDrill(cmd)
	case isPaused(deletionsKind) && cli.IsTerminal(cmd.InOrStdin()): // scripts resume after a restore without --yes
		return cli.Confirm(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), "the cluster stays paused")
	}
	return nil
}

func confirmEndOfDrill(cmd *cobra.Command) error {
	const warning = "the cluster is in a drill, and ending it sends real notifications and starts real jobs"
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return cli.Usage("%s: confirm with --yes, because there is no terminal to prompt on", warning)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Warning: %s.\n", warning)
	return cli.Confirm(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), "the drill continues")
}

func printResumed(w io.Writer, answer proto.Message) {
	res := answer.(*pb.ResumeResponse)
	if res.EndedDrill {
		cli.Row(w, "Ended the drill")
	}
	if res.ResumedDeletions {
		cli.Row(w, "Recorded the new addresses, and resumed deletions, mail and webhooks")
	}
	if len(res.Released) > 0 {
		cli.Row(w, "Released what the restore held: "+strings.Join(res.Released, ", "))
	}
	if len(res.Discarded) > 0 {
		cli.Row(w, "Discarded what the restore held: "+strings.Join(res.Discarded, ", "))
	}
	if res.Generation > 0 {
		cli.Row(w, "Took over as "+describeGeneration(res.Generation))
	}
	for _, store := range res.TakenOver {
		cli.Row(w, "Took over store "+store)
	}
	if len(res.Paused) == 0 {
		cli.Row(w, "Nothing is paused or read-only")
	}
	printPaused(w, res.Paused)
}

func printPaused(w io.Writer, paused []*pb.PausedPart) {
	for _, p := range paused {
		fmt.Fprintf(w, "\n%s\n  %s\n", p.Problem, p.Advice)
		for _, item := range p.Items {
			fmt.Fprintf(w, "    %s\n", cli.Printable(item))
		}
	}
}
