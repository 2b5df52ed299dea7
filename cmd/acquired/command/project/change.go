package project

import (
	"context"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/preview"
	pb "acquired/proto/acquired/v1"
)

// changeCommand builds "project change". Only a change of the manager affects access, so only for that change does
// the preview count who gains or loses access.
func changeCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var dryRun preview.Flag
	req := &pb.ChangeProjectRequest{}
	cmd := change.Fill(req.ProtoReflect(), func(cmd *cobra.Command) error {
		return dryRun.Run(g, cmd, func(ctx context.Context, c *client.Client) (plan preview.Plan, err error) {
			if req.Manager, err = cli.FindPerson(ctx, c, req.Manager); err != nil {
				return plan, err
			}
			plan = preview.Plan{Project: req, Apply: func() (preview.Outcome, error) {
				answer, err := c.Project.Change(client.WithRequestID(ctx, request.Resolve()), req)
				if err != nil {
					return preview.Outcome{}, request.Explain(cli.HintVisible(err))
				}
				sentence := "Updated project " + cli.Printable(req.Path)
				if answer.PastKept {
					sentence += "\nEarlier months keep their old values. To correct them too, run this again with --start DATE."
				}
				return preview.Outcome{
					Index: answer.Index, Data: cli.Answer{Message: answer.ProtoReflect()},
					Sentence: sentence, Warning: warnOfManagers(ctx, c, req, answer),
				}, nil
			}}
			if req.Manager == "" {
				plan = plan.WithoutCounts()
			}
			return plan, nil
		})
	})
	request.Register(cmd.Flags())
	dryRun.Register(cmd)
	return withFields(cmd, &req.Fields)
}
