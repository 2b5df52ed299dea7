package identityapi

import (
	"context"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/password"
	"acquired/server/auth/token"
)

// This file checks the second factor of a password login, and enrols users who are required to have one. "Codes" are
// a user's TOTP and recovery codes. A remembered device may log in without a code.

func loginPolicy(v *command.ReadView, p path.Path) command.LoginPolicy {
	return command.FindLoginPolicy(v, v.Hooks, p)
}

// secondFactor is the result of checking the code of a login.
type secondFactor struct {
	// failure says why the code is refused, or is empty.
	failure string
	// device is the id of the device that this login has added to the remembered devices, if any.
	device string
	// newCodes is set if the user must add a secret to an authenticator app, and log in again.
	newCodes *pb.NewCodesResponse
	// recovery holds the new recovery codes, if this login has turned two-factor login on.
	recovery []string
}

// checkSecondFactor checks the code of a user whose password was accepted, here or by a directory.
func (a *API) checkSecondFactor(ctx context.Context, v *command.ReadView, p path.Path, remembered bool, req *pb.LoginPasswordRequest) (f secondFactor, err error) {
	record, ok := identity.PasswordOf(v, p)
	hasCodes := ok && record.Codes != ""
	switch {
	case hasCodes && remembered:
	case hasCodes:
		f.device, f.failure, err = a.takeCode(ctx, v, record, req)
	case !mustEnrol(v, p):
	case req.CodesId != "":
		return a.takeFirstCode(ctx, v, p, req)
	case req.SetUpCodes:
		f.newCodes, err = a.newCodes(v, p)
	default:
		err = fault.Denied.New(`your organisation requires two-factor login: set it up by logging in to the console, or run "acquired identity login --password" at a terminal; a script needs an access key`).With("needs_codes", "true")
	}
	return f, err
}

// mustEnrol reports whether a user has no two-factor login, although a source or a role requires it.
func mustEnrol(v *command.ReadView, p path.Path) bool {
	if record, ok := identity.PasswordOf(v, p); ok && record.Codes != "" {
		return false
	}
	return loginPolicy(v, p).RequireCodes || identity.HoldsTwoFactorRole(v, p, v.Time)
}

// takeFirstCode turns two-factor login on, if the code shows that the user's app has the secret.
func (a *API) takeFirstCode(ctx context.Context, v *command.ReadView, p path.Path, req *pb.LoginPasswordRequest) (secondFactor, error) {
	if len(req.CodesId) != identity.SessionDigits {
		return secondFactor{}, fault.Invalid.New("codes_id must be the id from new_codes in an earlier login response")
	}
	secret, recovery, err := a.totpSecrets(v, req.CodesId)
	if err != nil {
		return secondFactor{}, err
	}
	step, ok := password.Step(secret, req.Code, a.server.Clock().Real(time.Now()))
	if !ok {
		return secondFactor{failure: "right password, but a wrong code for setting up two-factor login"}, nil
	}
	seed, _ := identity.CurrentSeed(v)
	take := &statev1.TakeCodeRequest{Principal: string(p), Id: req.CodesId, Step: step, Label: req.Remember, SetUpWithSeed: seed.ID}
	if req.Remember != "" {
		take.Device = token.NewID()
	}
	err = a.server.ForwardSystem(ctx, identity.TakeCode.Name, take)
	if fault.KindOf(err) == fault.Unauthenticated {
		return secondFactor{failure: "right password, but another login has just set up two-factor login"}, nil
	}
	return secondFactor{device: take.Device, recovery: recovery}, err
}
