package acl

import (
	"context"
	"errors"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Shares and public links give access to a drive's files without any rule on the drive, so "acl who-can" lists them too.

// listedShare is a share or a public link in the output of "acl who-can". It never has a link's URL.
type listedShare struct {
	ID   string `json:"id"`
	Link bool   `json:"link"`
	// Path is the shared file or folder. It is empty if the caller may not Read the drive.
	Path string   `json:"path,omitempty"`
	With []string `json:"with,omitempty"`
}

func (s listedShare) line() string {
	who, what := strings.Join(s.With, ", "), "share "+s.ID
	if s.Link {
		who, what = "anyone with the link", "link "+s.ID
	}
	if s.Path != "" {
		what += " of " + cli.Printable(s.Path)
	}
	return who + " (" + what + ")"
}

// mayBeShared reports whether a share can allow the operation of a question on its path.
func mayBeShared(question *pb.WhoCanRequest) bool {
	p, err := path.Parse(question.Path)
	return err == nil && p.Under(tree.Drives) && p != tree.Drives && (question.Operation == "Read" || question.Operation == "Write")
}

// addShares adds the active shares and links that allow the operation. It returns a warning if the caller may not list
// all of them.
func (l *principalList) addShares(ctx context.Context, c *client.Client, limit *limitFlag, question *pb.WhoCanRequest) (warning string, err error) {
	shares, more, err := pages(limit, func(cursor string, most uint32) ([]listedShare, string, error) {
		page, err := c.Drive.Shares(ctx, &pb.DriveSharesRequest{Path: question.Path, Cursor: cursor, Limit: min(most, command.MaxLines)})
		return sharesAllowing(question.Operation, page.GetShares()), page.GetCursor(), err
	})
	if errors.Is(err, fault.NotFound) { // the directory of a project's drives
		return "", nil
	}
	if err != nil {
		return "", err
	}
	l.Shares, l.More = shares, l.More || more

	own, err := c.Acl.Capabilities(ctx, &pb.CapabilitiesRequest{Path: question.Path})
	listsAll := func(operation string) bool {
		return operation == "Admin" || operation == "Share" || operation == "Publish"
	}
	if err != nil || slices.ContainsFunc(own.Operations, listsAll) {
		return "", err
	}
	return "the list leaves out other people's shares and public links, which requires Share, Publish or Admin on the drive; with Audit, add --at now", nil
}

func sharesAllowing(operation string, shares []*pb.DriveShare) (listed []listedShare) {
	for _, s := range shares {
		hasRecipients := s.Link || len(s.With) > 0
		if s.Inactive != "" || !hasRecipients || !slices.Contains(s.Permissions, operation) {
			continue
		}
		share := listedShare{ID: s.Id, Link: s.Link, With: s.With}
		if s.Name != "" { // otherwise the path is only share:ID
			share.Path = s.Path
		}
		listed = append(listed, share)
	}
	return listed
}
