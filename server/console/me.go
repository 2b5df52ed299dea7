package console

import (
	"errors"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// mePage is the user's profile: their login methods, the applications that they have authorized, and their grants.
type mePage struct {
	*pb.PasswordResponse
	Consents    []*pb.Consent
	Permissions list[permissionRow]
	Refused     fieldRefusal
}

// RevokingEffects says what Revoke all credentials does.
func (mePage) RevokingEffects() string { return revokingEffects }

func me(v *visit) error { return showProfile(v, fieldRefusal{}) }

func showProfile(v *visit, refused fieldRefusal) error {
	page := mePage{Refused: refused}
	var err error
	if page.PasswordResponse, err = v.identity.Password(v.Context(), &pb.PasswordRequest{Principal: v.Me.Principal}); err != nil {
		return err
	}
	if consents, err := pb.NewOauthClient(v.Caller).Consents(v.Context(), &pb.ConsentsRequest{}); err == nil {
		page.Consents = consents.Consents
	}
	if !v.Me.Operator {
		if page.Permissions, err = v.permissionsOf(v.Me.Principal); err != nil {
			return err
		}
	}
	return v.showWithStatus(refused.pageStatus(), "me", v.Me.Principal, "acquired whoami", page)
}

// refuseOnProfile shows the profile again, with the error of one of its forms.
func (v *visit) refuseOnProfile(err error) error {
	refused, ok := refusalOf(err, "current", "password", "again")
	if !ok {
		return err
	}
	return showProfile(v, refused)
}

func setPassword(v *visit) error {
	if v.PostFormValue("password") != v.PostFormValue("again") {
		return v.refuseOnProfile(fault.Invalid.New("the two new passwords do not match").With("field", "again"))
	}
	_, err := v.identity.SetPassword(v.Context(), &pb.SetPasswordRequest{
		Principal: v.Me.Principal, Current: v.PostFormValue("current"), Password: v.PostFormValue("password"),
	})
	if isInvalid(err) {
		err = aboutInput(err, "password")
	}
	if err != nil {
		return v.refuseOnProfile(err)
	}
	// The change revokes this session only if it was created with the old password.
	_, err = v.identity.Whoami(v.Context(), &pb.WhoamiRequest{})
	if errors.Is(err, fault.Unauthenticated) {
		return v.confirm("Your password is changed. Log in with the new one.", address("/login", "next", "/me", "user", v.Me.Principal))
	}
	return v.confirm("Your password is set.", "/me")
}

// forgetDevice removes a remembered device, so that the next login from that browser needs a two-factor code.
func forgetDevice(v *visit) error {
	if v.PostFormValue("device") == "" { // without a device, RemovePassword would remove the password
		return fault.Invalid.New("no device was selected")
	}
	if _, err := v.identity.RemovePassword(v.Context(), &pb.RemovePasswordRequest{Principal: v.Me.Principal, Device: v.PostFormValue("device")}); err != nil {
		return v.refuseOnProfile(err)
	}
	return v.confirm("Forgot the device. If it is logged in, it stays so until that login expires.", "/me")
}

// revokeMe revokes every credential that was issued to the user, including the current session.
func revokeMe(v *visit) error {
	warnings := person.WarningsOfRevoking(v.Context(), v.Caller, v.Me.Principal, true)
	if _, err := v.identity.Revoke(v.Context(), &pb.RevokeRequest{Principal: v.Me.Principal}); err != nil {
		return v.refuseOnProfile(err)
	}
	return v.confirmWith("Revoked all your credentials. Your "+revokedWithCredentials, warnings, "/login")
}
