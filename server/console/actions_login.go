package console

import (
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// loginActions help a user who cannot log in, or who has lost a device.
var loginActions = map[string]action{
	"unlock-user": {
		title: "Unlock {principal}", call: pb.Identity_Enable_FullMethodName, allowed: requires("Admin", "principal"), button: "Unlock",
		intro:  "This clears the count of failed logins, so that the user can try again at once. It does not lift a lock in an LDAP directory.",
		inputs: []input{ofPrincipal}, complete: refuseIfDisabled, overwrites: true,
		done: "Unlocked {principal}.", next: toUser,
	},
	"reset-two-factor": {
		title: "Reset two-factor login of {principal}", call: pb.Identity_RemovePassword_FullMethodName, allowed: requires("Admin", "principal"),
		inputs: []input{ofPrincipal}, button: "Reset two-factor", facts: resetFacts, needsRecentLogin: true, answer: warnOfMissingPassword, complete: refuseOwnReset,
		warning: "The authenticator app, recovery codes and remembered devices of {principal} stop working. Check first that the request really comes from this person.",
		done:    "Reset the two-factor login of {principal}.", next: toUser,
	},
	"end-logins": {
		title: "End the logins of {principal}", call: pb.Identity_Revoke_FullMethodName, allowed: requires("Admin", "principal"),
		intro: "They must log in again in every browser, on the command line and in the applications that they approved. " +
			"Their access keys, certificates, remembered devices, shares, invitations, requests and jobs stay.",
		inputs: []input{ofPrincipal}, button: "End logins", complete: revokeOnlyLogins,
		done: "Ended the logins of {principal}.", next: toUser,
	},
	"log-out-user": {
		title: "Log out {principal} everywhere", call: pb.Identity_Revoke_FullMethodName, allowed: requires("Admin", "principal"),
		inputs: []input{ofPrincipal}, button: "Log out everywhere", detour: offerToEndLogins,
		warning: "This cannot be undone. All their " + revokingEffects,
		done:    "Logged out {principal} everywhere. Their access keys, " + revokedWithCredentials, next: toUser, answer: warnOfWaitingJobs,
	},
}

// revokingEffects says what revoking all credentials of a user does. It follows "All your" or "All their".
const revokingEffects = "logins, access keys, certificates and remembered devices are revoked, so scripts stop working. " +
	"So do invitations, open requests, signed payments that nobody has collected yet, and the shares and public links that depend on this account alone. " +
	"Waiting jobs can no longer start, and keep their reserved funds until somebody cancels them. Running jobs and Slurm jobs continue. " +
	"The password, two-factor login and SSH keys stay."

// revokedWithCredentials ends the confirmation of that.
const revokedWithCredentials = "invitations, uncollected payments and open requests no longer work, nor do the shares and public links that depended on this account alone. " +
	"To bring one back, choose Share again under Who has access."

// offerToEndLogins offers the narrower way to log a user out.
func offerToEndLogins(v *visit, vs values) *detour {
	if !v.isUpgraded() {
		return nil
	}
	const text = "If nothing was stolen, it is enough to end the logins. That keeps keys, shares, invitations and requests."
	return &detour{text, "End logins instead", formAddress("end-logins", "principal", vs["principal"])}
}

func revokeOnlyLogins(_ *visit, _ values, req proto.Message) error {
	req.(*pb.RevokeRequest).LoginsOnly = true
	return nil
}

func warnOfWaitingJobs(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	if vs["principal"] == v.Me.Principal {
		return "", nil // the session that could search for them has just been revoked
	}
	return "", person.WarningsOfRevoking(v.Context(), v.Caller, vs["principal"], false)
}

// refuseIfDisabled refuses to unlock a disabled user. Unlock uses the same API call as Enable, so it would otherwise
// enable the user as a side effect.
func refuseIfDisabled(v *visit, vs values, _ proto.Message) error {
	shown, err := v.identity.ShowPrincipal(v.Context(), &pb.ShowPrincipalRequest{Principal: vs["principal"]})
	if shown.GetDisabled() {
		return fault.Conflict.New("the user is disabled: see why on the user's page, where you can choose Enable")
	}
	return err
}

// refuseOwnReset keeps an administrator, who may be the last one, from removing their own password and login.
func refuseOwnReset(v *visit, vs values, _ proto.Message) error {
	if vs["principal"] != v.Me.Principal {
		return nil
	}
	return fault.Conflict.New("resetting your own two-factor login could lock you out: choose Replace app and recovery codes on your profile page, or ask another admin")
}

// enableFacts returns a note for the Enable form that says who disabled the user, and whether enabling will last.
func enableFacts(v *visit, vs values) ([]field, error) {
	login, err := v.loginInForm(vs)
	if login == nil || login.EnableWarning() == "" {
		return nil, err
	}
	return []field{{"Note", sentence(login.EnableWarning())}}, nil
}

func resetFacts(v *visit, vs values) ([]field, error) {
	login, err := v.loginInForm(vs)
	switch {
	case login == nil:
		return nil, err
	case login.Password.Directory:
		return []field{{"Note", "Logins with two factors are revoked. Logins from before two-factor login was set up stay, and so do keys and the directory's password. " +
			"To end all logins, also choose End logins."}}, nil
	}
	return []field{{"Note", "The password is removed too, and the logins that were made with it are revoked. Keys stay. Set a new password afterwards."}}, nil
}

func warnOfMissingPassword(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	if login, _ := v.loginInForm(vs); login != nil && login.Password.ManagedBy == "" {
		warnings = []string{"the user now has no password: choose Set password"}
	}
	return "", warnings
}

// loginInForm returns nil if the visitor may not see the login of the form's principal.
func (v *visit) loginInForm(vs values) (*person.Login, error) {
	login, err := person.LoginOf(v.Context(), v.identity, vs["principal"])
	if isInvalid(err) {
		return nil, nil // submitting reports it
	}
	return login, err
}

// lacksRecentLogin reports whether the user must log in again before the API accepts the form's call.
func (f *form) lacksRecentLogin(v *visit) bool {
	return f.needsRecentLogin && !v.Me.Operator && !v.loggedInRecently()
}

// askForRecentLogin offers a link to log in again and return to the form.
func (f *form) askForRecentLogin(v *visit) *detour {
	back := address(f.Address, "principal", f.values["principal"])
	return &detour{"This requires a login from the last 10 minutes.", "Log in again", v.loginAgain(back)}
}
