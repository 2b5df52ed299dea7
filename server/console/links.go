package console

import (
	"errors"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// linkURL returns the URL of a public link, or "" if the share has none or the user may not have it.
func (v *visit) linkURL(id string) (string, error) {
	link, err := v.drive.Link(v.Context(), &pb.DriveLinkRequest{Id: id})
	if isHidden(err) || errors.Is(err, fault.Conflict) {
		return "", nil
	}
	return link.GetUrl(), err
}

// approvedLink returns the URL of the link that a request has created or renewed, or "".
func (v *visit) approvedLink(r *pb.AskedCommand) (string, error) {
	isShare := r.Message.MessageIs(&pb.CreateShareRequest{}) || r.Message.MessageIs(&pb.RenewShareRequest{})
	if !isShare || len(r.ResultIds) == 0 {
		return "", nil
	}
	return v.linkURL(r.ResultIds[0])
}
