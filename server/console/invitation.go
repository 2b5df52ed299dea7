package console

import (
	"slices"

	pb "acquired/proto/acquired/v1"
	"acquired/server/api/sourceapi"
)

// invitationPage offers to join a project.
type invitationPage struct {
	*pb.Invitation
	Code    string
	Refused fieldRefusal
}

// showInvitation changes nothing, because mail scanners open links too.
func showInvitation(v *visit) error {
	return invitationPage{Code: v.URL.Query().Get("code")}.show(v)
}

func (p invitationPage) show(v *visit) (err error) {
	if p.Invitation, err = v.project.ShowInvitation(v.Context(), &pb.ShowInvitationRequest{Code: p.Code}); err != nil {
		return err
	}
	return v.showWithStatus(p.Refused.pageStatus(), "invitation", "Join "+p.ProjectTitle, "", p)
}

func acceptInvitation(v *visit) error {
	code := v.PostFormValue("code")
	res, err := v.project.AcceptInvitation(v.once(), &pb.AcceptInvitationRequest{Code: code})
	if refused, ok := refusalOf(err); ok {
		return invitationPage{Code: code, Refused: refused}.show(v)
	}
	if err != nil {
		return err
	}
	return v.confirm("You are now a member of this project.", pageOf(res.Project))
}

// noGuestLogin tells an inviter what a guest needs at a site that does not admit guests.
const noGuestLogin = "This site has no login provider that admits guests, so only somebody who can already log in here can accept an invitation. " +
	"Anybody else first needs a user and a password from an administrator."

// admitsGuests reports whether somebody without an account can accept an invitation.
func (s *site) admitsGuests() bool {
	return s.Sources != nil && slices.ContainsFunc(s.Sources.LoginLinks(), func(link sourceapi.Link) bool { return link.AdmitsInvited })
}

func guestDetour(v *visit, _ values) *detour {
	if v.site.admitsGuests() {
		return nil
	}
	return &detour{noGuestLogin, "New user", formAddress("create-user")}
}
