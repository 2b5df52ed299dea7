package drive

import (
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// acceptLinkURL lets a command's first argument be a link's URL instead of its id. The secret must
// match, because another cluster may use the same id for a different share.
func acceptLinkURL(g *cli.Globals, cmd *cobra.Command) {
	cli.Check(cmd, func(cmd *cobra.Command, args []string) error {
		if !strings.Contains(args[0], "://") {
			return nil
		}
		token := linkToken(args[0])
		id, _, ok := strings.Cut(token, "-")
		if !ok {
			return cli.Usage("not a share link: the URL must contain /s/ID-SECRET")
		}
		c, err := g.Connect(cmd.Context())
		if err != nil {
			return err
		}
		defer c.Close()
		current, err := c.Drive.Link(cmd.Context(), &pb.DriveLinkRequest{Id: id})
		if err == nil && linkToken(current.Url) != token {
			err = fault.NotFound.New("this is not the current URL of link %s: it was renewed, or belongs to another cluster", id)
		}
		if err != nil {
			return cli.WithHint(err, "give the link's id instead; to list them: acquired drive shares DRIVE")
		}
		args[0] = id
		return nil
	})
}

// linkToken returns the ID-SECRET in a link's URL, or "".
func linkToken(url string) string {
	_, rest, _ := strings.Cut(url, "/s/")
	token, _, _ := strings.Cut(rest, "/")
	return token
}
