package identityapi

import (
	"context"

	"acquired/fsm/billing"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// Authenticate verifies a user's credential on behalf of another service, and returns the user's identity if the
// user may use that service. It reads the latest state.
func (a *API) Authenticate(ctx context.Context, req *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	v, err := a.server.LatestView(ctx, call.Of(ctx).Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	call.SetIndex(ctx, v.Index)
	user, err := a.authn.ServiceUser(ctx, v, req.Resource, req.Authorization)
	if err != nil {
		return nil, err
	}
	if key, isKey := identity.FindAccessKey(v, user.Key); isKey && !key.IsAcceptedByServices(v) {
		return nil, fault.Denied.New("the user's access key is limited to paths: use a key for this service instead").With("reason", "credential")
	}
	return billing.AdmitUser(v, &user, req.Resource)
}
