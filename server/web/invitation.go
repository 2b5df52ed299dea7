package web

import (
	pb "acquired/proto/acquired/v1"
)

// invitationPage offers to join a project.
type invitationPage struct {
	*pb.Invitation
	Code string
}

// showInvitation changes nothing, because mail scanners open links too.
func showInvitation(v *visit) error {
	code := v.URL.Query().Get("code")
	shown, err := v.project.ShowInvitation(v.Context(), &pb.ShowInvitationRequest{Code: code})
	if err != nil {
		return err
	}
	return v.show("invitation", "Join "+shown.ProjectTitle, "", invitationPage{shown, code})
}

func acceptInvitation(v *visit) error {
	res, err := v.project.AcceptInvitation(v.once(), &pb.AcceptInvitationRequest{Code: v.PostFormValue("code")})
	if err != nil {
		return err
	}
	return v.confirm("You are now a member of this project.", pageOf(res.Project))
}
