package request

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// withResult builds a verb's command so that its table output ends with the result of an approved request, such as
// the URL of a new link. It uses the Verify hook only to run after the usual output.
func withResult(g *cli.Globals, verb cli.Verb, req proto.Message) (cmd *cobra.Command) {
	verb.Verify = func(answer proto.Message) error {
		if g.Output == cli.FormatTable {
			printResult(g, cmd, answer)
		}
		return nil
	}
	cmd = verb.With(g, req)
	return cmd
}

func printResult(g *cli.Globals, cmd *cobra.Command, answer proto.Message) {
	switch answer := answer.(type) {
	case *pb.AskedCommand:
		if len(answer.ResultIds) == 0 {
			return
		}
		fmt.Fprintf(cmd.OutOrStdout(), "\nResult of %s: %s\n", answer.Command, strings.Join(answer.ResultIds, ", "))
		if asksForLink(answer) {
			printLink(g, cmd, answer.ResultIds[0])
		}
	case *pb.ApproveRequestResponse:
		response, _ := answer.Answer.UnmarshalNew() // a newer cluster has other responses
		printResult(g, cmd, response)
	case *pb.DriveShare:
		if answer.Link {
			printLink(g, cmd, answer.Id)
		}
	case *pb.DriveResponse:
		if term := cli.DescribePrepaid(answer.Drive); term != "" {
			fmt.Fprintf(cmd.OutOrStdout(), "%s has %s\n", answer.Drive.Path, term)
		}
	}
}

func asksForLink(r *pb.AskedCommand) bool {
	var share pb.CreateShareRequest
	return r.Message.MessageIs(&pb.RenewShareRequest{}) || r.Message.UnmarshalTo(&share) == nil && share.Link
}

// printLink prints the URL of a link. A failure to fetch the URL is only a warning, because the command has
// succeeded.
func printLink(g *cli.Globals, cmd *cobra.Command, id string) {
	var link *pb.DriveLinkResponse
	c, err := g.Connect(cmd.Context())
	if err == nil {
		defer c.Close()
		link, err = c.Drive.Link(cmd.Context(), &pb.DriveLinkRequest{Id: id})
	}
	if err != nil {
		cli.Warn(cmd, fmt.Sprintf("cannot show the URL of link %s: %v", id, err))
		return
	}
	fmt.Fprintln(cmd.OutOrStdout(), "Link:", link.Url)
}
