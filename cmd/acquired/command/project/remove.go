package project

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var removeVerb = cli.Verb{
	Method: pb.Project_Remove_FullMethodName,
	Use:    "rm PATH",
	Short:  "Remove a project",
	Says:   "Removed project {path}",
	Long: `rm removes a project and its roles. It fails if the project has subprojects, claims for users,
unfinished jobs, unpaid bills or running instances, or if an access rule elsewhere names one of its roles.

Unlike "project archive", it cannot be undone.`,
	Example: "  acquired project rm /project/physics/lab",
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project},
}

func removeCommand(g *cli.Globals) *cobra.Command {
	cmd := removeVerb.Command(g)
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	remove := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *yes || !cli.CanAsk(cmd) {
			return remove(cmd, args)
		}
		losses, err := lossesOf(cmd.Context(), g, args[0])
		if err != nil {
			return cli.WithHint(err, "to remove the project without a preview, add --yes")
		}
		if len(losses) == 0 {
			return remove(cmd, args)
		}
		switch askBeforeRemoving(cmd, args[0], losses) {
		case "yes":
			return remove(cmd, args)
		case "archive":
			return archiveVerb.Command(g).RunE(cmd, args)
		}
		return fault.Denied.New("nothing was changed")
	}
	return cmd
}

// lossesOf lists what ends with a project, or nothing if there is no such project.
func lossesOf(ctx context.Context, g *cli.Globals, name string) (losses []string, err error) {
	c, err := g.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	p, err := c.Project.Describe(ctx, &pb.DescribeProjectRequest{Path: name})
	if errors.Is(err, fault.NotFound) || errors.Is(err, fault.Invalid) {
		// Let the Remove call answer. It reports the same error or, for a retried request id, repeats its first
		// response.
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if p.Members > 1 {
		losses = append(losses, fmt.Sprintf("%d memberships, including the manager's (%s)", p.Members, p.Manager))
	}
	for page, err := range client.Pages(ctx, c.Allocation.List, &pb.ListAllocationsRequest{Project: p.Path, Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		for _, a := range page.Allocations {
			isOver := a.State == "ended" || a.State == "cancelled"
			if a.Project == p.Path && !isOver {
				losses = append(losses, fmt.Sprintf("allocation %s, with %s %s left", a.Id, a.Left, a.Asset))
			}
		}
	}
	payers, err := c.Project.Payers(ctx, &pb.PayersRequest{Project: p.Path})
	if err != nil {
		return nil, err
	}
	for _, payer := range payers.Payers {
		if payer.Project == p.Path {
			losses = append(losses, "payment from "+strings.Join(payer.Accounts, ", "))
		}
	}
	return append(losses, "its quotas and settings, and its members' access to its statements"), nil
}

// askBeforeRemoving returns what the user types, or "" after an interrupt.
func askBeforeRemoving(cmd *cobra.Command, name string, losses []string) string {
	notes := cmd.ErrOrStderr()
	fmt.Fprintf(notes, "Removing %s cannot be undone. It ends:\n", name)
	for _, loss := range losses {
		fmt.Fprintf(notes, "  - %s\n", loss)
	}
	fmt.Fprintln(notes, "Archiving stops new work, keeps all of this, and can be undone.")
	fmt.Fprint(notes, "Type archive to archive it, yes to remove it, or anything else to cancel: ")
	typed := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		typed <- strings.TrimSpace(line)
	}()
	select {
	case answer := <-typed:
		return answer
	case <-cmd.Context().Done():
		fmt.Fprintln(notes)
		return ""
	}
}
