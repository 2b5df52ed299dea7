package authn

import (
	"context"
	"errors"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/token"
)

// Inspect describes a delegation (a token that only proves roles to a service), an access key, or any token that the
// API accepts. It also returns the index of the state that it used. The caller must decide who may see the owner and
// resource of a key that is limited to one service.
func (a *Authenticator) Inspect(ctx context.Context, text string) (res *pb.InspectResponse, index uint64, err error) {
	err = a.CheckWithRetry(ctx, func(v *command.ReadView) (newer bool, err error) {
		index = v.Index
		res, newer, err = a.inspect(ctx, v, text)
		if text == "" { // clients send this as a ping, which must not wait for the leader
			res, err = &pb.InspectResponse{Reason: fault.Message(err)}, nil
		}
		return newer, err
	})
	if errors.Is(err, fault.Unauthenticated) {
		return &pb.InspectResponse{Reason: fault.Message(err)}, index, nil
	}
	return res, index, err
}

func (a *Authenticator) inspect(ctx context.Context, v *command.ReadView, text string) (res *pb.InspectResponse, newer bool, err error) {
	shown := proof{token: text}.orAccessKey()
	if shown.keyID != "" {
		return a.inspectKey(v, shown)
	}
	caller, newer, err := a.verify(ctx, v, shown, nil, time.Now())
	if err != nil {
		claims, invalid := a.VerifyCredential(v, text)
		if invalid != nil || !claims.Delegated {
			return nil, newer, err
		}
		res, err = inspectDelegation(v, claims)
		return res, false, err
	}
	if err := identity.CheckCredential(v, &caller, v.Time); err != nil {
		return nil, NamesNewer(v, &caller), err
	}
	res = describe(&caller, token.Audience(a.config.Cluster))
	if caller.Method == command.ByIssuer {
		issuer, _ := identity.IssuerNamed(v, caller.Issuer)
		res.Audience = issuer.Audience
	}
	return res, false, nil
}

func inspectDelegation(v *command.ReadView, claims token.Claims) (*pb.InspectResponse, error) {
	caller, err := CallerOfClaims(claims)
	if err != nil {
		return nil, err
	}
	res := describe(&caller, claims.Audience)
	res.Delegated, res.Path, res.Roles = true, claims.Node, claims.Roles
	res.ReadOnly = false // a delegation has no scopes, and a read-only token cannot obtain one

	// A delegation carries the method of the login that obtained it, but it is always a token signed by the cluster,
	// and must be checked as one.
	if caller.Method != command.ByPassword && caller.Method != command.ByOAuth {
		caller.Method = command.ByVouching
	}
	return res, identity.CheckCredential(v, &caller, v.Time)
}

func describe(caller *command.Caller, audience string) *pb.InspectResponse {
	res := &pb.InspectResponse{
		Valid: true, Subject: string(caller.Principal), Session: caller.Session, Audience: audience, Method: caller.Method,
		IssuedUnix: time.Unix(0, caller.Issued).Unix(), ExpiresUnix: time.Unix(0, caller.Expires).Unix(), ReadOnly: caller.ReadOnly,
	}
	for _, actor := range caller.Actors {
		res.Actors = append(res.Actors, string(actor.Principal))
	}
	return res
}
